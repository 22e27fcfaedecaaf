using ActorQuorum.Core;
using ActorQuorum.Durability.Values;
using ActorQuorum.Platform;
using ActorQuorum.StateMachine.Auth;
using ActorQuorum.StateMachine.Deduplication;
using ActorQuorum.StateMachine.Lsm;
using ActorQuorum.StateMachine.Mvcc;
using ActorQuorum.StateMachine.Operations;
using ActorQuorum.StateMachine.Snapshots;
using ActorQuorum.StateMachine.Views;
using ActorQuorum.StateMachine.Watches;

namespace ActorQuorum.StateMachine;

/// <summary>
/// The mutable replicated state (keys, revision, users, alarms and remembered write results) that the components of a
/// <see cref="KeyValueStore"/> share. It also creates and caches the immutable view that readers get.
/// </summary>
internal sealed class StoreState
{
    private readonly StoreLimits _limits;
    private volatile int _level = FeatureLevel.Initial;
    private volatile AuthState _auth = AuthState.Initial;
    private volatile AlarmSet _alarms = AlarmSet.None;
    private volatile DeduplicationTables _writes = new();
    private LockQueueCache _lockQueues;
    private KeyValueView? _view;

    public StoreState(StoreLimits limits)
    {
        _limits = limits;
        _lockQueues = new(Compacted);
        Watches = new(Index.History, Compacted) { Memory = limits.Memory };
    }

    public KeyIndex Index { get; private set; } = new();

    public long Revision { get; private set; } = 1;

    /// <summary>The oldest readable revision. Views share this object, so that they see later compactions.</summary>
    public CompactedRevision Compacted { get; private set; } = new();

    /// <summary>The revision numbers that the store has skipped, for example after a restore.</summary>
    public RevisionGaps Gaps => Watches.Source.History.Gaps;

    /// <summary>
    /// The revision to which the store has last skipped, or zero. A compacted skip does not count, because a snapshot does not keep it.
    /// </summary>
    public long LastSkip => Gaps.All is [.., var gap] && gap.After > Compacted.Value ? gap.After : 0;

    /// <summary>The cluster's feature level, which determines the commands that members may use.</summary>
    public int Level => _level;

    public AuthState Auth => _auth;

    public AlarmSet Alarms => _alarms;

    /// <summary>The remembered results of writes, by which retries are recognized.</summary>
    public DeduplicationTables Writes => _writes;

    /// <inheritdoc cref="SSTableManifest.AgreedIndex"/>
    public long AgreedIndex { get; set; }

    public WatchHub Watches { get; }

    /// <summary>Where large values are written. Null keeps them in memory.</summary>
    public ValueStore? Values { get; private set; }

    /// <summary>
    /// An immutable view of the state, cached until <see cref="MarkChanged"/> is called. A command calls that method only once it is
    /// complete.
    /// </summary>
    public KeyValueView View => _view ??= CreateView();

    public void MarkChanged() => _view = null;

    /// <summary>Creates and caches the view immediately, so that it does not include the edits of the command that follows.</summary>
    public void PinView() => _view = View;

    /// <summary>Closes the revision in progress.</summary>
    public void AdvanceRevision()
    {
        Index.History.Close();
        SetRevision(Revision + 1);
        Invariant.Check(
            Index.History.Revision <= Revision,
            $"the history has changes of revision {Index.History.Revision}, but the store is at revision {Revision}");
    }

    public void SetRevision(long revision)
    {
        Revision = revision;
        MarkChanged();
    }

    public void SetLevel(int level)
    {
        _level = level;
        MarkChanged();
    }

    public void SetAuth(AuthState auth)
    {
        _auth = auth;
        MarkChanged();
    }

    public void SetAlarms(AlarmSet alarms)
    {
        _alarms = alarms;
        MarkChanged();
    }

    public void SetValues(ValueStore? values)
    {
        Values = values;
        Index.Sizes = new() { MinDiskBytes = values?.Options.InlineBytes + 1 ?? 0 };
        MarkChanged();
    }

    /// <summary>
    /// Installs the state from a snapshot. Existing views stay valid, because they keep the old index and the old compacted revision.
    /// </summary>
    public void Replace(RestoredState restored)
    {
        Index = restored.Index;
        AgreedIndex = restored.AgreedIndex;
        _writes = restored.Writes;
        _auth = restored.Auth;
        _alarms = restored.Alarms;
        _level = restored.Level;
        Compacted = new();
        Compacted.Raise(restored.Compacted);
        Compacted.RaiseJournals(Index.Journals.Compacted);
        _lockQueues = new(Compacted);
        SetRevision(restored.Revision);
        UpdateWatchSource();
    }

    /// <summary>Points the watches at the current index. Call it whenever the index's history or LSM layers have been replaced.</summary>
    public void UpdateWatchSource() => Watches.ReplaceSource(Index.History, Compacted, Index.Older);

    public CommandResult Succeed(ReadOnlyMemory<byte> payload = default) => new(0, null, Revision, payload);

    public CommandResult Reject(Rejection rejection) => rejection.At(Revision);

    private KeyValueView CreateView() => new(Index.Freeze(), Revision, Compacted, _limits.MaxResponseBytes, _limits.Memory)
    {
        LockQueues = _lockQueues,
        Auth = _auth,
        Alarms = _alarms,
        Level = _level,
        Writes = _writes.Summary,
        QuotaBytes = _limits.QuotaBytes,
        Gaps = Gaps.Since(Compacted.Value),
    };
}

/// <summary>The state read from a snapshot, ready to replace the state of the store.</summary>
internal sealed record RestoredState(KeyIndex Index, long Revision, long Compacted, AuthState Auth, AlarmSet Alarms, int Level)
{
    public DeduplicationTables Writes { get; init; } = new();

    /// <inheritdoc cref="SSTableManifest.AgreedIndex"/>
    public long AgreedIndex { get; init; }
}
