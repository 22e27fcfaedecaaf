using System.Collections.Immutable;
using ActorQuorum.Core.Raft;
using ActorQuorum.Core.Raft.Log;
using ActorQuorum.Core.Raft.Members;

namespace ActorQuorum.Explorer.Model;

/// <summary>Settings with which short runs reach code that normally needs a large log or a busy node.</summary>
[Flags]
internal enum Tuning
{
    None = 0,

    /// <summary>Each AppendEntries carries one entry, as in figure 8 of the Raft paper.</summary>
    SmallAppends = 1,

    /// <summary>Durable entries leave the memory at once, and must be read from the disk.</summary>
    SmallMemory = 2,

    /// <summary>The core learns of completed writes and of applied entries in events of their own.</summary>
    LateReports = 4,

    /// <summary>The members have the priorities 0, 1 and 2.</summary>
    Priorities = 8,

    /// <summary>A compaction keeps two entries instead of none.</summary>
    Trailing = 16,

    /// <summary>Followers decline commit notices.</summary>
    NoWaiters = 32,
}

/// <summary>The size and the settings of a cluster. The nodes are numbered from 1, and the initial voters come first.</summary>
/// <param name="Voters">The number of initial members.</param>
/// <param name="Spares">The number of further nodes, which wait to be added.</param>
/// <param name="Tuning">The settings of all nodes.</param>
internal sealed record Shape(int Voters, int Spares = 0, Tuning Tuning = Tuning.None)
{
    public const int TicksPerTimeout = 3;

    /// <summary>The time between two ticks, and between two heartbeats.</summary>
    public static readonly TimeSpan TickTime = TimeSpan.FromMilliseconds(100);

    public static readonly TimeSpan ElectionTimeout = TickTime * TicksPerTimeout;

    /// <summary>The payload of the command that skips revisions.</summary>
    public static readonly ReadOnlyMemory<byte> SkipCommand = "skip"u8.ToArray();

    public int Nodes => Voters + Spares;

    public static MemberId ToId(int number) => new((ulong)number);

    public static Newcomer ToNewcomer(int number) => new(ToId(number), new($"n{number}", $"n{number}:1"));

    public bool Has(Tuning tuning) => (Tuning & tuning) != 0;

    /// <summary>
    /// Returns the options of a process. <paramref name="start"/> counts the starts of all nodes, and serves as the clock.
    /// </summary>
    public RaftOptions CreateOptions(int number, Disk disk, int start) => new()
    {
        Self = ToId(number),
        Incarnation = disk.Incarnation,
        Members = number <= Voters ? Enumerable.Range(1, Voters).Select(ToId).ToImmutableArray() : [],
        IsJoining = disk.IsJoining,
        IsCopy = disk.Origin != Origin.Original,
        IsCopyConfirmed = disk.Origin == Origin.Confirmed,
        CopyId = (ulong)start,
        Branch = disk.Branch,
        RollbackFence = new ClockFence(start),
        Contact = ToNewcomer(number).Contact,
        Heartbeat = TickTime,
        ElectionTimeout = ElectionTimeout,
        Priority = Has(Tuning.Priorities) ? number % 3 : 1,
        AppendSizeBytes = Has(Tuning.SmallAppends) ? 1 : 1 << 20,
        AppendWindow = Has(Tuning.SmallAppends) ? 2 : 64,
        LogMemoryBytes = Has(Tuning.SmallMemory) ? 1 : long.MaxValue,
        TrailingEntries = Has(Tuning.Trailing) ? 2 : 0,
    };

    private sealed class ClockFence(int start) : IRollbackFence
    {
        public long GetNextTerm(long currentTerm) => Math.Max(start * 1000L, currentTerm + 1);

        public ReadOnlyMemory<byte> CreateSkipCommand(bool mayBeMove, IEnumerable<Entry> recentEntries) => SkipCommand;
    }
}
