using System.Runtime.CompilerServices;
using ActorQuorum.TestKit.Runtime;
using Akka.Actor;
using Akka.Dispatch;
using Akka.Dispatch.SysMsg;
using Akka.Util;

namespace ActorQuorum.TestKit.Processes;

/// <summary>
/// Gives the simulator access to private state of Akka.NET, such as a mailbox's actor and its system message queue, through reflection and
/// unsafe accessors.
/// </summary>
internal static class AkkaInternals
{
    private static readonly Lazy<ThreadLocal<Random>> s_random =
        new(() => (ThreadLocal<Random>)PrivateMembers.GetField(typeof(ThreadLocalRandom), "_rng").GetValue(null)!);

    /// <summary>Akka's per-thread random number generator, which random routers and backoff supervisors use.</summary>
    public static ThreadLocal<Random> Random => s_random.Value;

    /// <summary>Verifies that the private mailbox members which this class accesses exist.</summary>
    /// <exception cref="NotSupportedException">This version of Akka.NET lacks one of them.</exception>
    public static void Check(ActorSystem system)
    {
        var mailbox = system.Mailboxes.DeadLetterMailbox;
        try
        {
            _ = (Actor(mailbox), IsSuspended(mailbox), IsClosed(mailbox), SystemQueue(mailbox), Next(new Terminate()));
        }
        catch (MissingMemberException missing)
        {
            throw PrivateMembers.CreateMissingMemberError(typeof(Mailbox), $"a member ({missing.Message})");
        }
    }

    public static bool SupervisesStreams(IRunnable work) =>
        work is Mailbox mailbox && Actor(mailbox)?.Props?.Type.Name == "StreamSupervisor";

    /// <summary>Returns the names of the stages that a mailbox's actor runs, if it belongs to a stream.</summary>
    public static IEnumerable<string>? FindStages(IRunnable work)
    {
        if (work is not Mailbox mailbox || Actor(mailbox)?.Props is not { Type.Namespace: "Akka.Streams.Implementation.Fusing" } props)
            return null;
        return Read();

        IEnumerable<string> Read()
        {
            var shell = props.Arguments.FirstOrDefault()
                ?? throw PrivateMembers.CreateMissingMemberError(props.Type, $"the argument of {props.Type.Name}");
            var graph = PrivateMembers.Read(shell, "_assembly");
            foreach (var stage in (object[])PrivateMembers.Read(graph, "Stages"))
                if (stage.GetType().Assembly == props.Type.Assembly)
                    yield return stage.GetType().Name.Split('`')[0];
        }
    }

    /// <summary>Returns the exceptions that children have reported to a mailbox's actor, and that it has not handled yet.</summary>
    public static IEnumerable<Exception> FindFailuresOfChildren(IRunnable work)
    {
        for (var message = work is Mailbox mailbox ? SystemQueue(mailbox) : null; message is not null; message = Next(message))
            if (message is Failed { Cause: { } error }) yield return error;
    }

    /// <summary>Returns the path of the actor that owns a mailbox, or null if the work item is not a mailbox.</summary>
    public static ActorPath? FindPath(IRunnable? work) => work is Mailbox mailbox ? Actor(mailbox)?.Self.Path : null;

    public static int CompareByPath(IRunnable left, IRunnable right)
    {
        var one = FindPath(left);
        var other = FindPath(right);
        var bySystem = string.CompareOrdinal(one?.Address.System, other?.Address.System);
        return bySystem != 0 ? bySystem : Comparer<ActorPath?>.Default.Compare(one, other);
    }

    /// <summary>Whether the actor is suspended, waiting for its async handler or its supervisor.</summary>
    public static bool IsWaiting(Mailbox mailbox) => IsSuspended(mailbox) && !IsClosed(mailbox);

    [UnsafeAccessor(UnsafeAccessorKind.Field, Name = "_systemQueueDoNotCallMeDirectly")]
    private static extern ref SystemMessage? SystemQueue(Mailbox mailbox);

    [UnsafeAccessor(UnsafeAccessorKind.Field, Name = nameof(Next))]
    private static extern ref SystemMessage? Next(SystemMessage message);

    [UnsafeAccessor(UnsafeAccessorKind.Method, Name = "get_Actor")]
    private static extern ActorCell? Actor(Mailbox mailbox);

    [UnsafeAccessor(UnsafeAccessorKind.Method, Name = nameof(IsSuspended))]
    private static extern bool IsSuspended(Mailbox mailbox);

    [UnsafeAccessor(UnsafeAccessorKind.Method, Name = nameof(IsClosed))]
    private static extern bool IsClosed(Mailbox mailbox);
}
