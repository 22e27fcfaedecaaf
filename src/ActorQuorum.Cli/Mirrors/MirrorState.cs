using System.Buffers.Binary;
using System.Globalization;
using System.Security.Cryptography;
using System.Text;
using ActorQuorum.Cli.Invocation;
using ActorQuorum.Etcd;
using ActorQuorum.Platform.LocalFiles;
using Google.Protobuf;

namespace ActorQuorum.Cli.Mirrors;

/// <summary>
/// The fingerprint of one key version that the mirror has copied. If the source later has a different version at that revision, the source
/// has been restored or replaced.
/// </summary>
internal sealed record VersionFingerprint(ByteString Key, long Revision, ulong Digest)
{
    /// <summary>Longer keys are truncated, so that they fit into the state file.</summary>
    public const int MaxKeyBytes = 256;

    public static VersionFingerprint Of(KeyValue pair) => new(
        ByteString.CopyFrom(pair.Key.Span[..Math.Min(pair.Key.Length, MaxKeyBytes)]), pair.ModRevision,
        BinaryPrimitives.ReadUInt64BigEndian(SHA256.HashData(pair.ToByteArray())));
}

/// <summary>
/// The number of keys in the source at a revision. It detects deletions that a restore has undone, which a <see cref="VersionFingerprint"/>
/// cannot.
/// </summary>
internal sealed record KeyCount(long Revision, long Keys);

/// <summary>The mirror's own writes to its target, so that <see cref="TargetWriter"/> can detect the writes of other clients.</summary>
/// <param name="Revision">A revision at which the target had only the mirror's writes.</param>
/// <param name="Digest">The sum of the hashes of each key and its modification revision. Keys with a lease are left out.</param>
internal sealed record TargetRecord(long Revision, ulong Digest)
{
    /// <summary>The revision of a batch that may have been written since, or zero.</summary>
    public long NextRevision { get; init; }

    /// <summary>The digest after that batch, plus the hashes of the batch's values.</summary>
    public ulong NextDigest { get; init; } = Digest;
}

/// <summary>
/// The state file of <c>aq mirror</c>. It records the progress, proves that the target's keys were written by this mirror, and is locked
/// while the mirror runs.
/// </summary>
/// <remarks>
/// Its first line has both cluster IDs, the source revision that the target has reached, <see cref="EndedAt"/>, an optional
/// <see cref="VersionFingerprint"/> and <see cref="KeyCount"/>, and the word "replaced" if <see cref="IsSourceReplaced"/>. The second line
/// has the <see cref="TargetRecord"/>. Each line fills one disk sector and is valid by itself, so a torn write does no harm.
/// </remarks>
internal sealed class MirrorState : IDisposable
{
    private const int LineBytes = 512;
    private const string ReplacedWord = "replaced";
    private const string TargetWord = "target";

    private readonly FileStream _file;
    private readonly ulong _targetAddressHash;

    /// <param name="path">The file.</param>
    /// <param name="target">The id of the target cluster.</param>
    /// <param name="targetAddresses">
    /// The target's addresses. If both clusters have the same ID, a hash of the addresses identifies the target instead.
    /// </param>
    public MirrorState(string path, ulong target, IEnumerable<string> targetAddresses)
    {
        var addresses = Encoding.UTF8.GetBytes(string.Join(',', targetAddresses.Order(StringComparer.Ordinal)));
        _targetAddressHash = BinaryPrimitives.ReadUInt64BigEndian(SHA256.HashData(addresses));
        _file = new(path, FileMode.OpenOrCreate, FileAccess.ReadWrite, FileShare.None, bufferSize: 0);
        Path = path;
        Target = target;
        if (IsNew) return;
        using var reader = new StreamReader(_file, leaveOpen: true);
        var words = _file.Length <= 4 * LineBytes ? reader.ReadToEnd().Split((char[]?)null, StringSplitOptions.RemoveEmptyEntries) : [];
        if (TryRead(words)) return;
        _file.Dispose();
        throw CommandFailedException.Usage(
            $"{path} is not from a mirror of these clusters in this direction. Check --from, --to and --state.");
    }

    public string Path { get; }

    public bool IsNew => _file.Length == 0;

    /// <summary>The id of the source cluster. Set it before the first <see cref="Save"/>.</summary>
    public ulong Source { get; set; }

    public ulong Target { get; }

    public long Revision { get; private set; }

    /// <summary>False while a comparison of all keys is under way. The file then has a minus before the revision.</summary>
    public bool IsComplete { get; private set; }

    /// <summary>
    /// The target's revision when the mirror was finished, or zero if it is unfinished. A finished mirror never writes to the target again.
    /// </summary>
    public long EndedAt { get; private set; }

    public VersionFingerprint? VersionFingerprint { get; set; }

    public KeyCount? KeyCount { get; set; }

    /// <summary>Null until the target has been checked for the first time.</summary>
    public TargetRecord? TargetRecord { get; set; }

    /// <summary>Whether the source was found to be restored or replaced.</summary>
    public bool IsSourceReplaced { get; private set; }

    /// <summary>
    /// Identifies the target in the file. If both clusters have the same ID, the hash of the target's addresses is used, so that swapping
    /// <c>--from</c> and <c>--to</c> is detected.
    /// </summary>
    private ulong StoredTarget => Source == Target ? _targetAddressHash : Target;

    public void SaveSourceAsReplaced()
    {
        IsSourceReplaced = true;
        Save(Revision, IsComplete);
        Flush();
    }

    /// <summary>Flushes the record, because a restarted mirror would take a write that the file lacks for another client's.</summary>
    public void SaveTarget(TargetRecord record)
    {
        TargetRecord = record;
        Write(Revision, IsComplete, EndedAt);
        PlatformCalls.FlushData(_file.SafeFileHandle, Path);
    }

    public void Save(long revision, bool isComplete = true, long endedAt = 0)
    {
        Write(revision, isComplete, endedAt);

        // Flush only when a comparison of all keys begins or ends, or the mirror finishes. Ordinary progress needs no flush, because
        // resuming from an older revision only copies some changes again.
        if (!isComplete || !IsComplete) Flush();
        Revision = revision;
        IsComplete = isComplete;
        EndedAt = endedAt;
    }

    public void Dispose()
    {
        var isEmpty = IsNew;
        _file.Dispose();
        if (isEmpty) File.Delete(_file.Name);
    }

    private static ulong ReadHex(string word) => ulong.Parse(word, NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture);

    private void Write(long revision, bool isComplete, long endedAt)
    {
        var line = $"mirror {Source:x16} {StoredTarget:x16} {(isComplete ? '+' : '-')}{revision:d19} {endedAt:d19}";
        if (VersionFingerprint is { } fingerprint) line += $" {fingerprint.Key.ToBase64()} {fingerprint.Revision:x} {fingerprint.Digest:x}";
        if (KeyCount is { } keyCount) line += $" {keyCount.Revision:x} {keyCount.Keys:x}";
        if (IsSourceReplaced) line += $" {ReplacedWord}";
        var target = TargetRecord is { } record
            ? $"{TargetWord} {record.Revision:x} {record.Digest:x} {record.NextRevision:x} {record.NextDigest:x}"
            : "";
        _file.Position = 0;
        _file.Write(Encoding.ASCII.GetBytes($"{line,-(LineBytes - 1)}\n{target,-(LineBytes - 1)}\n"));
        _file.SetLength(2 * LineBytes);
    }

    /// <summary>The file is also the mirror's lock, so it is changed in place, not replaced.</summary>
    private void Flush()
    {
        PlatformCalls.FlushData(_file.SafeFileHandle, Path);
        AtomicFile.FlushParentDirectory(Path);
    }

    private bool TryRead(string[] words)
    {
        var record = words is [.., TargetWord, _, _, _, _] ? words[^4..] : null;
        if (record is not null) words = words[..^5];
        IsSourceReplaced = words is [.., ReplacedWord];
        if (IsSourceReplaced) words = words[..^1];

        // The optional words are a fingerprint (3), a key count (2), or both.
        if (words is not ["mirror", var source, var target, var reached, var ended, .. { Length: 0 or 2 or 3 or 5 } rest]) return false;
        try
        {
            Source = ReadHex(source);
            Revision = long.Parse(reached.TrimStart('-'), CultureInfo.InvariantCulture);
            IsComplete = reached.StartsWith('+');
            EndedAt = long.Parse(ended, CultureInfo.InvariantCulture);
            if (rest is [var key, var revision, var digest, ..])
                VersionFingerprint = new(ByteString.FromBase64(key), (long)ReadHex(revision), ReadHex(digest));
            if (rest.Length is 2 or 5) KeyCount = new((long)ReadHex(rest[^2]), (long)ReadHex(rest[^1]));
            if (record?.Select(ReadHex).ToArray() is [var at, var sum, var nextAt, var nextSum])
                TargetRecord = new((long)at, sum) { NextRevision = (long)nextAt, NextDigest = nextSum };
            return ReadHex(target) == StoredTarget;
        }
        catch (Exception e) when (e is FormatException or OverflowException)
        {
            return false;
        }
    }
}
