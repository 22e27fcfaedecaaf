using ActorQuorum.Commands;
using ActorQuorum.Durability.Snapshots;
using ActorQuorum.Platform;
using ActorQuorum.Platform.Files;
using ActorQuorum.StateMachine;
using ActorQuorum.StateMachine.Views;

namespace ActorQuorum.PropertyTests.Releases;

/// <summary>A member's state machine behind types of .NET. This file is also compiled with the libraries of the last release.</summary>
internal sealed class ComparedStore : ISnapshotSink, ISnapshotSource
{
    private const int MinLevelOfAllFormats = 7;

    private readonly KeyValueStore _store = new();
    private readonly List<byte> _state = [];
    private int _readBytes;

    public long WrittenBytes => _state.Count;

    public long MaxRemainingBytes => _state.Count - _readBytes;

    /// <summary>The function takes the name of an action, its log index or level, and its bytes. It describes the result.</summary>
    public static Func<string, long, byte[], string> Create() => new ComparedStore().Run;

    public void Write(ReadOnlySpan<byte> bytes) => _state.AddRange(bytes);

    public void Read(Span<byte> into)
    {
        if (into.Length > MaxRemainingBytes) throw CorruptionError("the state is incomplete");
        _state.Slice(_readBytes, into.Length).CopyTo(into);
        _readBytes += into.Length;
    }

    public SnapshotDamagedException CorruptionError(string what) => new("state", _readBytes, what);

    public NewerFormatException NewerFormatError(string what) => new("state", _readBytes, what);

    private static string Describe(CommandResult result) =>
        $"{result.Code} {result.Error} {result.Revision} {Convert.ToBase64String(result.Payload.Span)}";

    private string Run(string action, long number, byte[] bytes) => action switch
    {
        "raise" => Raise((int)number),
        "apply" => Apply(number, bytes),
        "query" => Describe(_store.View.Query(bytes)),
        "digest" => $"{ContentDigest.Compute(_store.View)} {_store.View.Index.Live} {Scan()}",
        "save" => Save(),
        "restore" => Restore(bytes),
        "open" => Open(bytes, maxLevel: number),
        _ => throw new ArgumentException($"There is no action '{action}'.", nameof(action)),
    };

    /// <summary>
    /// A garbled state can name a level that only today's code has, or a format that only today's code accepts at a low level.
    /// </summary>
    private static string Open(byte[] state, long maxLevel)
    {
        var opened = new ComparedStore();
        var result = opened.Restore(state);
        return opened._store.Level > maxLevel || opened._store.Level < MinLevelOfAllFormats ? "refused" : result;
    }

    private string Raise(int level)
    {
        _store.RaiseLevel(1, level);
        return $"{_store.Level}";
    }

    private string Apply(long index, byte[] command)
    {
        // An older leader does not know the flags of a newer append, and puts it into the log.
        var level = _store.Commands.GetLevel(command);
        var isAppend = Command.TryDecode(command, out var kind, out _) && kind == CommandKind.Append;
        if ((isAppend ? FeatureLevel.Appends : level) > _store.Level) return "too new";
        var refusal = _store.Commands.Validate(command, out var processor);
        if (processor is not null) return processor;
        return $"{level} {refusal?.Error} {CommandGrowth.GetMaxBytes(command)} {Describe(_store.Apply(index, command))}";
    }

    private ulong? Scan()
    {
        using var scan = new DigestScan(_store.View, _store.Revision);
        scan.Advance(int.MaxValue);
        return scan.Finish();
    }

    /// <summary>Returns nothing at the levels at which the last release writes an older format.</summary>
    private string Save()
    {
        if (_store.Level < FeatureLevel.WriteSessions) return "";
        _state.Clear();
        using var capture = _store.Files.Capture();
        for (var hasMore = true; hasMore;) hasMore = capture.WriteNext(this, 1 << 10);
        return Convert.ToBase64String([.. _state]);
    }

    private string Restore(byte[] state)
    {
        _state.Clear();
        _state.AddRange(state);
        _readBytes = 0;
        try
        {
            var restore = _store.BeginRestore(_store.View);
            restore.Read(this);
            restore.Install();
            return Save();
        }
        catch (Exception e) when (e is SnapshotDamagedException or NewerFormatException)
        {
            return "refused";
        }
    }
}
