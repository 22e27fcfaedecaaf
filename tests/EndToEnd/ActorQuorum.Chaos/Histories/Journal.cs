using System.Diagnostics;
using System.Text.Json;
using System.Text.Json.Serialization;

namespace ActorQuorum.Chaos.Histories;

/// <summary>A file with one JSON line per entry. Lines are not buffered, so they survive the end of the process.</summary>
internal sealed class Journal(string path) : IDisposable
{
    public const string Extension = ".jsonl";

    private readonly FileStream _file = new(path, FileMode.CreateNew, FileAccess.Write, FileShare.Read, bufferSize: 0);
    private readonly string _process = Path.GetFileNameWithoutExtension(path);
    private readonly Lock _gate = new();

    /// <summary>The monotonic clock in seconds. On Linux, it is the same for all processes.</summary>
    public static double Now => (double)Stopwatch.GetTimestamp() / Stopwatch.Frequency;

    /// <summary>Appends an entry with the current time. The process defaults to the name of the file.</summary>
    public void Write(Entry entry, string? process = null)
    {
        var json = JsonSerializer.SerializeToUtf8Bytes(entry with { Time = Now, Process = process ?? _process }, JournalJson.Default.Entry);
        lock (_gate) _file.Write([.. json, (byte)'\n']);
    }

    public void Dispose() => _file.Dispose();
}

[JsonSourceGenerationOptions(UseStringEnumConverter = true)]
[JsonSerializable(typeof(Entry))]
internal sealed partial class JournalJson : JsonSerializerContext;
