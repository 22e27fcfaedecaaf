using System.Text.Json;
using System.Text.Json.Nodes;
using ActorQuorum.Cli.Invocation;
using ActorQuorum.Cli.Output;
using ActorQuorum.JournalFormats;
using ActorQuorum.Platform.LocalFiles;

namespace ActorQuorum.Cli.Journals;

/// <summary>
/// The manifest (<c>journal.json</c>) of a folder that <c>aq journal backup</c> has created, which lists the clusters whose snapshots the
/// folder contains. It is written last, so a folder without it is an incomplete backup.
/// </summary>
/// <param name="Id">The unique ID of this backup.</param>
/// <param name="KeyPrefixes">The key prefixes of the journals and snapshot stores that the backup contains completely.</param>
/// <param name="Endpoints">The recorded endpoints of each cluster, by its name.</param>
internal sealed record BackupIndex(string Id, List<string> KeyPrefixes, OrderedDictionary<string, string> Endpoints)
{
    private const string FileName = "journal.json";
    private const int Format = 1;
    private const int MaxBytes = 1 << 20;

    public static string GetPath(string folder, string cluster) => Path.Combine(folder, $"{cluster}.snap");

    /// <exception cref="CommandFailedException">The folder has no readable index.</exception>
    public static BackupIndex Read(string folder)
    {
        var path = Path.Combine(folder, FileName);
        if (!File.Exists(path))
            throw CommandFailedException.Usage($"{folder} has no {FileName}. Pass a complete `aq journal backup` folder.");
        try
        {
            if (new FileInfo(path).Length > MaxBytes) throw new FormatException("it is too large");
            using var document = JsonDocument.Parse(File.ReadAllText(path));
            var json = document.RootElement;
            if (json.GetProperty("format").GetInt32() != Format) throw new FormatException("it has a newer format, so upgrade aq");
            var clusters = json.GetProperty("clusters").EnumerateArray()
                .Select(cluster => KeyValuePair.Create(ToName(cluster.GetProperty("name")), $"{cluster.GetProperty("endpoints")}"));
            return new($"{json.GetProperty("id")}", [.. json.GetProperty("key_prefixes").EnumerateArray().Select(ToName)], new(clusters));
        }
        catch (Exception e)
            when (e is JsonException or FormatException or KeyNotFoundException or InvalidOperationException or ArgumentException)
        {
            throw new CommandFailedException($"{path} cannot be read: {e.Message.TrimEnd('.')}. Use another backup.", e);
        }
    }

    public void Write(string folder)
    {
        var document = new JsonObject
        {
            ["format"] = Format,
            ["id"] = Id,
            ["key_prefixes"] = KeyPrefixes.ToJson(),
            ["clusters"] = Endpoints.ToJson(cluster => new JsonObject { ["name"] = cluster.Key, ["endpoints"] = cluster.Value }),
        };
        using var file = new AtomicFile(Path.Combine(folder, FileName));
        using (var json = new Utf8JsonWriter(file.Stream, new() { Indented = true })) document.WriteTo(json);
        file.Commit(replaces: false);
    }

    private static string ToName(JsonElement value) =>
        value.GetString() is { } name && PersistenceKeys.IsName(name) ? name : throw new FormatException($"{value} is not a name");
}
