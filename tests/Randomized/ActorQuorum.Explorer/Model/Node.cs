using System.Collections.Immutable;
using ActorQuorum.Core.Raft;
using ActorQuorum.Core.Raft.Log;
using ActorQuorum.Core.Raft.Messages;
using ActorQuorum.Explorer.States;

namespace ActorQuorum.Explorer.Model;

/// <summary>One process: the real core, its disk and its own clock. Only the core is a mutable object, so that a copy is cheap.</summary>
internal sealed class Node(int number, int start, RaftOptions options, Disk disk)
{
    /// <summary>Later than zero, because the core uses zero for deadlines that have passed.</summary>
    public static readonly TimeSpan StartTime = TimeSpan.FromSeconds(100);

    private ulong _hash;

    public int Number => number;

    /// <summary>Identifies the process among all starts of all nodes.</summary>
    public int Start => start;

    public RaftCore Core { get; private set; } = new(options, disk.Load(), StartTime);

    public Disk Disk { get; set; } = disk;

    /// <summary>The writes that the core has requested and the disk has not completed, oldest first.</summary>
    public ImmutableArray<PersistRequest> Writes { get; set; } = [];

    public TimeSpan Now { get; set; } = StartTime;

    /// <summary>The last entry that the state machine has.</summary>
    public long AppliedIndex { get; set; } = disk.Snapshot.Index;

    /// <summary>The commit index at the end of the previous turn.</summary>
    public long CheckedIndex { get; set; } = disk.Snapshot.Index;

    /// <summary>The requests that the core has received and not responded to.</summary>
    public ImmutableArray<long> OpenRequests { get; set; } = [];

    /// <summary>Whether this member has ever lost its disk or was restored, so that it may lack what it has acknowledged.</summary>
    public bool MayHaveForgotten { get; init; }

    /// <summary>Whether the node has stopped for good.</summary>
    public bool IsStopped { get; set; }

    public bool IsLeader => !IsStopped && Core.Role == Role.Leader;

    /// <summary>Read it only when the node no longer changes.</summary>
    public ulong Hash => _hash != 0 ? _hash : _hash = StateHash.Of(this);

    public Entry GetEntry(long index) => index >= Core.Log.FirstLoadedIndex ? Core.Log[index] : Disk[index];

    public Node Copy()
    {
        var copy = (Node)MemberwiseClone();
        copy.Core = DeepCopy.Of(Core);
        copy._hash = 0;
        return copy;
    }

    public override string ToString() =>
        $"{Number}: {(IsStopped ? "stopped" : Core.Role)} of term {Core.Term}, log up to {Core.Log.LastIndex} of term {Core.Log.LastTerm}, "
        + $"committed {Core.CommitIndex}, voters {string.Concat(Core.Membership.Voters.Select(voter => voter.Id))}"
        + (Core.Membership.IsJoint ? $" and {string.Concat(Core.Membership.Outgoing.Select(voter => voter.Id))}" : "")
        + (Core.CanVote ? "" : ", cannot vote") + (Core.IsCopy ? ", copy" : "");
}
