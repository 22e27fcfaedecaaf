using System.Globalization;

namespace ActorQuorum.Explorer.Steps;

/// <summary>The kinds of steps, each with up to two numbers A and B. A set of nodes is written as its digits.</summary>
internal enum StepKind
{
    /// <summary>The next A events arrive, oldest first. Zero means until none is left.</summary>
    Run,

    /// <summary>A ticks pass on all nodes, and all events arrive after each.</summary>
    Wait,

    /// <summary>The event at position A arrives.</summary>
    Deliver,

    /// <summary>All events for node A arrive in one turn.</summary>
    Batch,

    /// <summary>The event at position A is held back until a step delivers it, which may be never.</summary>
    Delay,

    /// <summary>The message at position A is lost.</summary>
    Lose,

    /// <summary>The message at position A gets a duplicate, which is held back.</summary>
    Duplicate,

    /// <summary>A partition separates the nodes A from the others. A node that also gets no ticks is frozen.</summary>
    Cut,

    /// <summary>The partition ends, and the messages that it has held back arrive late.</summary>
    Heal,

    /// <summary>Node A loses its connection to node B.</summary>
    Disconnect,

    /// <summary>One tick passes on node A.</summary>
    Tick,

    /// <summary>
    /// Node A hears nothing until it campaigns or steps down. The other followers' clocks advance by an election timeout.
    /// </summary>
    Timeout,

    /// <summary>The clock of node A advances by an election timeout without a tick.</summary>
    Pause,

    /// <summary>Node A gets a write.</summary>
    Write,

    /// <summary>Node A gets a read. If B is not zero, the follower B forwards it.</summary>
    Read,

    /// <summary>Node A transfers its leadership.</summary>
    Transfer,

    /// <summary>Node A takes a snapshot, and compacts its log.</summary>
    Snapshot,

    /// <summary>Node A sends its snapshot to node B unasked, as it does for a member that needs a repair.</summary>
    Offer,

    /// <summary>Node A is asked to add the nodes B as voters.</summary>
    Add,

    /// <summary>Node A is asked to add the nodes B as learners.</summary>
    Learner,

    /// <summary>Node A is asked to promote the learners B.</summary>
    Promote,

    /// <summary>Node A is asked to remove the members B.</summary>
    Remove,

    /// <summary>Node A is asked to change the address of member B.</summary>
    Update,

    /// <summary>Node A loses its power, and starts again.</summary>
    Crash,

    /// <summary>Node A starts again on an empty disk.</summary>
    Wipe,

    /// <summary>Node A starts again on a copy of its disk from B changes ago.</summary>
    Restore,

    /// <summary>Node A starts again on a copy of its current disk.</summary>
    Move,

    /// <summary>The operator confirms the moved directory of node A, and restarts it.</summary>
    Confirm,
}

/// <summary>One transition of a search. In a trace, it is its kind followed by the numbers that are not zero: <c>restore 3 2</c>.</summary>
internal readonly record struct Step(StepKind Kind, int A = 0, int B = 0)
{
    public static Step Parse(string text)
    {
        var words = text.Split(' ', StringSplitOptions.RemoveEmptyEntries);
        return new(Enum.Parse<StepKind>(words[0], ignoreCase: true), ParseNumber(1), ParseNumber(2));

        int ParseNumber(int at) => at < words.Length ? int.Parse(words[at], CultureInfo.InvariantCulture) : 0;
    }

    public override string ToString() => Kind.ToString().ToLowerInvariant() + (B != 0 ? $" {A} {B}" : A != 0 ? $" {A}" : "");
}
