using System.Globalization;
using System.Text;
using ActorQuorum.Cli.Invocation;

namespace ActorQuorum.Cli.Mirrors;

/// <summary>
/// The file that lets a mirror continue, and proves that the target's keys are its own. It has one line: the ids of both clusters, the
/// source's revision that the target has reached, and <see cref="EndedAt"/>. An older revision is safe, because changes can be repeated.
/// </summary>
internal sealed class MirrorState : IDisposable
{
    private const int MaxBytes = 256;

    private readonly FileStream _file;
    private readonly string _clusters;

    public MirrorState(string path, ulong source, ulong target)
    {
        _file = new(path, FileMode.OpenOrCreate, FileAccess.ReadWrite, FileShare.None, bufferSize: 0);
        _clusters = $"mirror {source:x16} {target:x16} ";
        if (IsNew) return;
        using var reader = new StreamReader(_file, leaveOpen: true);
        var line = _file.Length <= MaxBytes ? reader.ReadToEnd().Trim() : "";
        if (!line.StartsWith(_clusters, StringComparison.Ordinal)
            || line[_clusters.Length..].Split(' ') is not [var reached, var ended]
            || !long.TryParse(reached, CultureInfo.InvariantCulture, out var revision)
            || !long.TryParse(ended, CultureInfo.InvariantCulture, out var endedAt))
        {
            _file.Dispose();
            throw new CommandFailedException(
                ExitCode.Usage, $"{path} is not from a mirror of these clusters in this direction. Check --from, --to and --state.");
        }

        (Revision, IsComplete, EndedAt) = (revision > 0 ? revision : -revision, revision > 0, endedAt);
    }

    public bool IsNew => _file.Length == 0;

    public long Revision { get; private set; }

    /// <summary>False until a comparison of all keys is complete. The file then has a minus before the revision.</summary>
    public bool IsComplete { get; private set; }

    /// <summary>The target's revision when the mirror was finished, or zero. Later changes there are not the mirror's.</summary>
    public long EndedAt { get; private set; }

    public void Save(long revision, bool isComplete = true, long endedAt = 0)
    {
        _file.Position = 0;
        _file.Write(Encoding.ASCII.GetBytes($"{_clusters}{(isComplete ? '+' : '-')}{revision:d19} {endedAt:d19}\n"));
        _file.SetLength(_file.Position);
        if (!isComplete) _file.Flush(flushToDisk: true);
        (Revision, IsComplete, EndedAt) = (revision, isComplete, endedAt);
    }

    public void Dispose()
    {
        var isEmpty = IsNew;
        _file.Dispose();
        if (isEmpty) File.Delete(_file.Name);
    }
}
