using System.Text.Json;

namespace ActorQuorum.Chaos.Histories;

/// <summary>Reads the journals of one cluster while they grow.</summary>
internal sealed class JournalReader(string directory)
{
    private readonly Dictionary<string, long> _offsets = [];
    private readonly History _history = new();

    /// <summary>Adds the new complete lines to the history, and returns it.</summary>
    public History Read()
    {
        foreach (var file in new DirectoryInfo(directory).EnumerateFiles($"*{Journal.Extension}"))
        {
            var offset = _offsets.GetValueOrDefault(file.Name);
            if (file.Length == offset) continue;
            using var handle = File.OpenHandle(file.FullName, share: FileShare.ReadWrite);
            var buffer = new byte[file.Length - offset];
            var rest = buffer.AsSpan(0, RandomAccess.Read(handle, buffer, offset));
            while (rest.IndexOf((byte)'\n') is >= 0 and var length)
            {
                _history.Add(JsonSerializer.Deserialize(rest[..length], JournalJson.Default.Entry)!);
                rest = rest[(length + 1)..];
                offset += length + 1;
            }

            _offsets[file.Name] = offset;
        }

        return _history;
    }
}
