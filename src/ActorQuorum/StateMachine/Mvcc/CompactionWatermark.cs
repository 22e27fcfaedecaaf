using ActorQuorum.Commands;
using ActorQuorum.JournalFormats;

namespace ActorQuorum.StateMachine.Mvcc;

/// <summary>
/// The low watermark of MVCC compaction: the oldest readable revision, which depends on the key. Journal events need no version history, so
/// the keys of Akka.Persistence are compacted further than the others. Deleted events then free their space while the rest of the store
/// keeps its history.
/// </summary>
/// <param name="All">The compacted revision of the store.</param>
/// <param name="Journals">The compaction revision of the keys under <see cref="PersistenceKeys.JournalRoot"/>, or zero.</param>
internal readonly record struct CompactionWatermark(long All, long Journals = 0)
{
    /// <summary>The exclusive end of the journal keys' range, because <c>0</c> is the character after <c>/</c>.</summary>
    public static ReadOnlySpan<byte> JournalEnd => "akka-persistence0"u8;

    /// <summary>The oldest revision at which every key can be read.</summary>
    public long Highest => Journals > 0 ? Math.Max(All, Journals) : All;

    /// <summary>Rises with every compaction of either kind.</summary>
    public long Progress => All + Journals;

    public static bool IsJournal(ReadOnlySpan<byte> key) => key.StartsWith(PersistenceKeys.JournalRoot);

    /// <summary>Returns the oldest revision at which the key can be read.</summary>
    public long For(ReadOnlySpan<byte> key) => Journals > 0 && IsJournal(key) ? Highest : All;

    public long For(in KeyInterval keys) =>
        Journals > 0 && keys.Contains(PersistenceKeys.JournalRoot) ? Highest : For(keys.Start.Span);
}

/// <summary>The compaction state of the Akka.Persistence journals' keys.</summary>
/// <param name="Compacted">See <see cref="CompactionWatermark.Journals"/>.</param>
/// <param name="LastChange">The last revision that changed a journal key, or zero. The leader uses it to decide when to compact.</param>
/// <param name="LastDelete">The newest revision whose deletes the compaction may have dropped.</param>
internal readonly record struct JournalHistory(long Compacted, long LastChange, long LastDelete);
