using System.Globalization;
using ActorQuorum.Cli.Invocation;
using ActorQuorum.Cli.Output;
using ActorQuorum.Configuration;
using ActorQuorum.DataDirectories.EtcdSnapshots;
using ActorQuorum.Platform.Files;
using ActorQuorum.Platform.LocalFiles;

namespace ActorQuorum.Cli.Offline;

/// <summary>The output of <c>aq snapshot status</c> for a verified snapshot of ActorQuorum or of etcd.</summary>
internal sealed class SnapshotSummary
{
    private readonly Field[] _fields;
    private readonly IReadOnlyList<string> _warnings = [];

    private SnapshotSummary(SnapshotContent content)
    {
        if (content.ValueDirectory is { } values)
            _warnings = [$"This file is not a complete backup, because its large values are in {values}. Use `aq snapshot save`."];
        _fields =
        [
            new("index", content.Header.Index),
            new("term", content.Header.Term),
            new("revision", content.Revision),
            new("keys", content.Keys, "totalKey"),
            new("size", content.SizeBytes, "totalSize"),
            new("hash", content.Hash),
            new("cluster", $"{content.Header.ClusterId:x16}"),
            new("created", content.Header.Created),
        ];
    }

    private SnapshotSummary(EtcdSnapshot snapshot, long sizeBytes)
    {
        var view = snapshot.Store.View;
        _warnings = snapshot.Warnings;
        _fields =
        [
            new("format", $"etcd {snapshot.Version}".TrimEnd()),
            new("index", snapshot.Index),
            new("revision", view.Revision),
            new("keys", (long)view.Keys.Live, "totalKey"),
            new("leases", (long)view.Keys.Leases.Count),
            new("users", (long)view.Auth.Users.Count),
            new("roles", (long)view.Auth.Roles.Count),
            new("auth", view.Auth.IsEnabled ? "enabled" : "disabled"),
            new("size", sizeBytes, "totalSize"),
            new("hash", Convert.ToHexStringLower(snapshot.Hash)),
        ];
    }

    /// <summary>Opens a snapshot that the user has named.</summary>
    public static IFile Open(string path) => Directory.Exists(path)
        ? throw new CommandFailedException(
            $"{path} is a directory. Name a snapshot file, or member/snap/db in the data directory of a stopped etcd.")
        : LocalFile.OpenRead(path);

    /// <exception cref="IOException">The snapshot is corrupt, or cannot be used.</exception>
    public static SnapshotSummary ReadAndVerify(string path, bool skipsHashCheck = false)
    {
        using var file = Open(path);
        if (!BoltHeader.IsPresent(file)) return new(SnapshotContent.ReadAndVerify(path));
        var options = new EtcdReadOptions(StorageOptions.DefaultQuotaBytes)
        {
            SkipsHashCheck = skipsHashCheck, KeepsHistory = false, KeepsValues = false,
        };
        return new(EtcdSnapshotReader.Read(file, path, options), file.Length);
    }

    public void Print(OutputFormat format, string path)
    {
        foreach (var warning in _warnings) Console.Error.WriteLine($"WARNING. {TerminalText.Escape(warning)}");
        Field[] lines = [new("file", path), .. _fields];
        if (format == OutputFormat.Json) PrintJson();
        else if (format == OutputFormat.Table) Tables.Print(["what", "value"], lines, line => [line.Name, line.ToText("u")]);
        else foreach (var line in lines) TerminalText.WriteLine($"{line.Name,-9} {line.ToText("u")}");
    }

    private void PrintJson() => JsonOutput.Print(json =>
    {
        json.WriteStartObject();
        foreach (var field in _fields)
        {
            if (field.Value is long number) json.WriteNumber(field.JsonName ?? field.Name, number);
            else json.WriteString(field.Name, field.ToText("O"));
        }

        json.WriteEndObject();
    });

    private sealed record Field(string Name, object Value, string? JsonName = null)
    {
        public string ToText(string timeFormat) => Value is DateTimeOffset time
            ? time.ToString(timeFormat, CultureInfo.InvariantCulture)
            : $"{Value}";
    }
}
