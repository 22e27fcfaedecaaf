using System.Collections.Immutable;
using ActorQuorum.Core.Raft.Log;
using ActorQuorum.Core.Raft.Members;
using ActorQuorum.Core.Raft.Messages;
using ActorQuorum.Explorer.Model;

namespace ActorQuorum.Explorer.Steps;

/// <summary>Carries out steps. <see cref="StepKind"/> says what each one does.</summary>
internal static class Transitions
{
    /// <summary>More events than this without a tick mean that the members exchange messages in an endless loop.</summary>
    private const int MaxEventsWithoutTick = 5000;

    /// <summary>Long enough for a member that skips deadlines, and for a copy that listens first.</summary>
    private const int MaxTicksUntilTimeout = 40;

    /// <summary>Returns the state after the step, and leaves <paramref name="before"/> unchanged.</summary>
    public static World After(World before, Step step)
    {
        var world = before.Fork();
        var a = step.A;
        switch (step.Kind)
        {
            case StepKind.Run: Run(world, a); break;
            case StepKind.Wait: Wait(world, a); break;
            case StepKind.Deliver: world.Deliver(world.Take(a)); break;
            case StepKind.Batch: DeliverInOneTurn(world, a); break;
            case StepKind.Delay: world.Events[a] = ToDelayed(world.Events[a]); break;
            case StepKind.Lose: world.Lose(world.Take(a)); break;
            case StepKind.Duplicate: world.Events.Add(ToDelayed(world.Events[a])); break;
            case StepKind.Cut: world.Partition = NodeSet.FromDigits(a); break;
            case StepKind.Heal: world.Partition = default; break;
            case StepKind.Disconnect: world.Turn(a, new Unreachable(Shape.ToId(step.B))); break;
            case StepKind.Tick: world.Tick(a); break;
            case StepKind.Timeout: TimeOut(world, a); break;
            case StepKind.Pause: world.Edit(a).Now += Shape.ElectionTimeout; break;
            case StepKind.Write: Write(world, a); break;
            case StepKind.Read: Read(world, a, step.B); break;
            case StepKind.Transfer: world.Turn(a, HandOver.Instance); break;
            case StepKind.Snapshot: world.TakeSnapshot(a); break;
            case StepKind.Offer: world.SendSnapshot(a, step.B); break;
            case StepKind.Crash: Restart(world, a, world[a].Disk.Origin); break;
            case StepKind.Move: Restart(world, a, world[a].Disk.Origin == Origin.Restored ? Origin.Restored : Origin.Moved); break;
            case StepKind.Confirm: Restart(world, a, Origin.Confirmed); break;
            case StepKind.Wipe: world.Wipe(a, MustJoin(world, a)); break;
            case StepKind.Restore: Restore(world, a, step.B); break;
            default: world.Turn(a, new ChangeMembers(world.History.BeginRequest(), ToChange(step))); break;
        }

        return world;
    }

    /// <summary>Delivers up to <paramref name="count"/> events, or all of them if it is zero.</summary>
    public static void Run(World world, int count = 0)
    {
        for (var delivered = 0; (count == 0 || delivered < count) && !world.History.IsRolledBack; delivered++)
        {
            var at = world.FindNext();
            if (at < 0) return;
            if (delivered > MaxEventsWithoutTick) throw new ViolationException("NoMessageStorm", $"{world.Events[at]} never ends");
            world.Deliver(world.Take(at));
        }
    }

    /// <summary>Proposes a command that differs from all others, and returns its request ID.</summary>
    public static long Write(World world, int number)
    {
        var id = world.History.BeginRequest();
        world.Turn(number, new Propose(id, BitConverter.GetBytes(id)));
        return id;
    }

    public static long Read(World world, int number, int forwarder = 0)
    {
        var read = new Read(world.History.BeginRequest());
        if (forwarder == 0)
        {
            world.Turn(number, read with { CanWait = read.RequestId % 3 == 0 });
        }
        else
        {
            var witness = world[forwarder];
            read = read with { Witness = new(witness.Core.Self, witness.Disk.Incarnation, witness.Core.Term) };
            world.History.Requests = world.History.Requests.ConfirmedBy(forwarder);
            world.Events.Add(new(forwarder, number, read));
        }

        return read.RequestId;
    }

    private static void Wait(World world, int ticks)
    {
        for (var tick = 0; tick < ticks; tick++)
        {
            for (var number = 1; number <= world.Shape.Nodes && !world.History.IsRolledBack; number++)
            {
                world.Tick(number);
                Run(world);
            }
        }
    }

    private static Event ToDelayed(Event next) => new(next.From, next.To, next.Input, isDelayed: true);

    private static void DeliverInOneTurn(World world, int number)
    {
        var batch = world.Events.FindAll(next => next.To == number && !next.IsDelayed && world.CanArrive(next));
        world.Events.RemoveAll(batch.Contains);
        world.Turn(number, [.. batch.Select(world.Complete).OfType<RaftInput>()]);
    }

    private static void TimeOut(World world, int number)
    {
        var wasLeader = world[number].IsLeader;
        foreach (var other in world.Nodes)
            if (other.Number != number && other.Core is { Role: Role.Follower, Leader.IsNone: false })
                world.Edit(other.Number).Now += Shape.ElectionTimeout;
        var known = world.Events.Count;
        for (var tick = 0; tick < (wasLeader ? 2 * Shape.TicksPerTimeout : MaxTicksUntilTimeout); tick++)
        {
            world.Tick(number);
            if (wasLeader ? !world[number].IsLeader : world.Events.Count > known) return;
        }
    }

    private static void Restart(World world, int number, Origin origin) =>
        world.Start(number, world[number].Disk with { Origin = origin }, world[number].MayHaveForgotten);

    /// <summary>
    /// Whether an empty node waits to join. An initial member normally keeps its configuration, with which it would bootstrap a cluster. If
    /// all of them are empty, they do create a second cluster, which is outside the core (<c>ForeignClusterMonitor</c>), so the last waits.
    /// </summary>
    private static bool MustJoin(World world, int number) =>
        number > world.Shape.Voters
        || (world.History.IsBootstrapped
            && !world.Nodes.Take(world.Shape.Voters).Any(other => other.Number != number && other.Disk.State.Proven));

    private static void Restore(World world, int number, int age)
    {
        var disk = world.Backups.Where(backup => backup.Node == number).ToArray()[^age].Disk;
        var isJoining = disk.IsJoining || (!disk.State.Proven && MustJoin(world, number));
        world.Start(number, disk with { Origin = Origin.Restored, IsJoining = isJoining }, mayHaveForgotten: true);

        // The copy has missed the time of its own configuration, and of each later one.
        var own = world[number].Core;
        var configurations = world.History.Committed
            .Where(entry => entry.Kind == EntryKind.Configuration && entry.Index >= own.MembershipIndex)
            .Select(entry => Membership.Decode(entry.Payload.Span)).Append(own.Membership);
        world.History.HasRestoredMajority |=
            configurations.Any(membership => IsRestored(membership.Voters) || IsRestored(membership.Outgoing));

        bool IsRestored(ImmutableArray<Voter> voters) =>
            Quorums.IsMajority(voters, voter => world[(int)voter.Id.Value].Disk.Origin == Origin.Restored);
    }

    private static MembershipChange ToChange(Step step)
    {
        var numbers = NodeSet.FromDigits(step.B).Numbers;
        return step.Kind switch
        {
            StepKind.Add => new AttachMembers([.. numbers.Select(Shape.ToNewcomer)], 10 * Shape.ElectionTimeout),
            StepKind.Learner => new AddLearners([.. numbers.Select(Shape.ToNewcomer)]),
            StepKind.Promote => new PromoteMembers([.. numbers.Select(Shape.ToId)]),
            StepKind.Remove => new DetachMembers([.. numbers.Select(Shape.ToId)]),
            StepKind.Update => new UpdateContact(Shape.ToId(step.B), new("", "", "client:1")),
            _ => throw new ArgumentOutOfRangeException(nameof(step)),
        };
    }
}
