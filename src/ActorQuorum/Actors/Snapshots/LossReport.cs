using ActorQuorum.Durability.Values;
using ActorQuorum.NodeState;
using ActorQuorum.StateMachine;

namespace ActorQuorum.Actors.Snapshots;

/// <summary>Keeps <see cref="ProblemKind.LostValues"/> up to date. Anyone can read a problem, so it names no keys.</summary>
internal sealed class LossReport(NodeContext context, NodeSetup node, SnapshotDisk disk, LostValues lost)
{
    /// <summary>The list is pruned once a second, or less often so that no more values than this are visited in a second.</summary>
    private const double ValuesPerSecond = 20_000;

    private (int Count, bool IsBlocked) _shown;
    private TimeSpan _nextPrune;
    private bool _isPruning;

    /// <summary>The command that lists this node's lost keys.</summary>
    public static string GetCommand(NodeSetup node) =>
        $"aq give-up --endpoints {node.Options.Server.AdminAddress ?? node.View.Status.Self.ClientAddress}";

    public void Continue()
    {
        if (_shown != (lost.Count, lost.BlockedIndex > 0)) Show();
        if (_isPruning || lost.Count == 0 || context.Now < _nextPrune) return;
        (_isPruning, _nextPrune) = (true, context.Now + TimeSpan.FromSeconds(Math.Max(1, lost.Count / ValuesPerSecond)));
        disk.Run(() => lost.Prune(value => LostKey.IsInUse(node.View.State.View, value)), () => _isPruning = false);
    }

    private void Show()
    {
        var (count, isBlocked) = _shown = (lost.Count, lost.BlockedIndex > 0);
        if (count == 0)
        {
            node.View.Problems.Clear(ProblemKind.LostValues);
            return;
        }

        node.View.Problems.Set(new(
            ProblemKind.LostValues,
            $"{node.Name} has lost {count} {(count == 1 ? "value" : "values")} on its disk, and no member has supplied a copy. "
            + (isBlocked ? "It applies no more writes, because the next one needs a lost value." : "Reads of these keys and backups fail."),
            $"Start any member that is down. Otherwise restore a backup, or list the keys with `{GetCommand(node)}` and give them up "
            + "by adding --all."));
    }
}
