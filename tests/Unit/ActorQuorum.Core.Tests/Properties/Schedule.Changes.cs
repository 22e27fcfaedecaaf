using ActorQuorum.Core.Raft.Members;
using ActorQuorum.Core.Raft.Messages;
using ActorQuorum.Core.Tests.Harness;

namespace ActorQuorum.Core.Tests.Properties;

// Membership changes, new nodes and snapshots.
internal sealed partial class Schedule
{
    private const int MaxNodes = 6;

    // With fewer than three voters, a lost disk could lose committed entries.
    private const int MinVoters = 3;

    // Faults pause periodically, because most membership changes would be rejected without a stable leader.
    private const int StepsBetweenFaultPauses = 250;

    private readonly bool _changesMembers;

    /// <summary>Stops the faults for a while, and starts another membership change.</summary>
    private void PauseFaults(int choice)
    {
        EndFaults();
        _cluster.Run(TimeSpan.FromMilliseconds(choice / 8 % 2000));
        Leader().Change(Ask(Leader()), PickChange(choice));
    }

    private void ChangeOrCompact(int kind, int choice, CoreNode node)
    {
        switch (kind)
        {
            case < 16: Leader().Change(Ask(Leader()), PickChange(choice)); break;
            case < 20: if (_cluster.Nodes.Count < MaxNodes) _cluster.Join(); break;
            case < 28: TakeSnapshot(node); break;
            case < 42: DeliverSnapshot(choice); break;
            case < 56: Install(node); break;
            default: LoseSnapshot(choice); break;
        }
    }

    /// <summary>Picks a change, which the leader may reject. Voters are only removed while enough remain.</summary>
    private MembershipChange PickChange(int choice)
    {
        var membership = Leader().Core.Membership;
        var nonMembers = Enumerable.Range(1, MaxNodes)
            .Where(n => membership.Find(CoreCluster.Id(n)) is null).Select(CoreCluster.CreateNewcomer).ToList();
        var learners = membership.Learners.Select(m => m.Id).ToList();
        var timeout = TimeSpan.FromMilliseconds(500 + (choice / 64 % 4 * 1000));
        return (choice / 8 % 5) switch
        {
            0 when nonMembers.Count > 0 => new AttachMembers([.. nonMembers.Take(1 + (choice / 512 % 2))], timeout),
            1 when nonMembers.Count > 0 => new AddLearners([nonMembers[^1]]),
            2 when learners.Count > 0 => new PromoteMembers([learners[choice / 64 % learners.Count]]),
            3 when membership.Voters.Length > MinVoters =>
                new DetachMembers([membership.Voters[choice / 64 % membership.Voters.Length].Id]),
            4 when learners.Count > 0 => new DetachMembers([learners[0]]),
            _ => new UpdateContact(membership.Members[0].Id, new("", "", $"client:{choice % 1000}")),
        };
    }

    private static void TakeSnapshot(CoreNode node)
    {
        if (node.Installing is null && node.Applied.Count > node.Snapshot.Index) node.TakeSnapshot();
    }

    private void DeliverSnapshot(int choice)
    {
        if (_cluster.Transfers.Count == 0) return;
        var transfer = _cluster.Transfers[choice % _cluster.Transfers.Count];

        // Sometimes the same snapshot arrives again later.
        if (choice / 16 % 4 > 0) _cluster.Transfers.Remove(transfer);
        _cluster.DeliverOne(transfer);
    }

    private void LoseSnapshot(int choice)
    {
        if (_cluster.Transfers.Count == 0) return;
        var transfer = _cluster.Transfers[choice % _cluster.Transfers.Count];
        _cluster.Transfers.Remove(transfer);
        if (transfer.From.IsUp) transfer.From.Turn(new SnapshotFailed(transfer.To));
    }

    private void Install(CoreNode node)
    {
        if (node.Installing is not null) node.Install();
    }

    private bool CanLoseDisk(CoreNode node)
    {
        if (!_changesMembers) return _cluster.Nodes.All(n => n.State.Proven);
        var membership = Leader().Core.Membership;
        return !membership.IsJoint && GetMembers(Leader()).All(n => n == node || n.State.Proven);
    }

    private IEnumerable<CoreNode> GetMembers(CoreNode leader) => _cluster.Nodes.Where(n => leader.Core.Membership.Find(n.Id) is not null);

    /// <summary>Whether there is exactly one leader, and no membership change is in progress or pending.</summary>
    private bool IsQuiet()
    {
        if (_cluster.Nodes.Where(n => n.Role == Role.Leader).ToList() is not [var leader]) return false;
        var membership = leader.Core.Membership;
        return !membership.IsJoint && membership.Members.All(m => !m.IsPending)
            && leader.Configurations is [.., { IsCommitted: true, Departing.IsEmpty: true }];
    }
}
