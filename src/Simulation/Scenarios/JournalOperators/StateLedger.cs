using static ActorQuorum.TestKit.Programs.EventLedger;

namespace ActorQuorum.Proofs.JournalOperators;

/// <summary>
/// The reference model of <see cref="JournalOperatorRun"/>: it records every state that an actor has had, and checks that recovered states
/// are real, current and not erased.
/// </summary>
/// <remarks>
/// An event is a unique serial number, and a state is a list of events. A state's last event therefore determines what the whole state must
/// be. Its first event identifies the <i>incarnation</i>: the life of a persistence ID between two erasures. A <i>disturbance</i> is an
/// erasure, import or restore, after which earlier acknowledged writes need not survive.
/// </remarks>
internal sealed class StateLedger
{
    private readonly Dictionary<int, int[]> _states = [];
    private readonly Dictionary<string, Id> _ids = [];

    /// <summary>
    /// A counter that increases at each restore and at the start and end of each import, since these can bring back or lose any event.
    /// </summary>
    public int RewriteEpoch { get; private set; }

    public int Restores { get; private set; }

    /// <summary>
    /// The events that a restore brought back (docs/reference/journal-clusters.md, "Restoring one cluster"). A projection may have passed
    /// their offsets while they were missing.
    /// </summary>
    public HashSet<int> Resurrected { get; } = [];

    /// <summary>The acknowledged events that no operator command has affected since, although their actors may have deleted them.</summary>
    public IEnumerable<int> Untouched => _ids.Values.SelectMany(id => id.Untouched);

    public int Events => _states.Count;

    public int Recoveries { get; private set; }

    /// <summary>Creates a new event, and returns the state that results from appending it.</summary>
    public int[] Extend(int[] state)
    {
        int[] next = [.. state, _states.Count + 1];
        return _states[next[^1]] = next;
    }

    /// <summary>Captures what a request that starts at this moment may rely on.</summary>
    public Expectation Expect(string id) => new(id, Get(id).Acknowledged, [.. Get(id).Erased], Get(id).Disturbances, RewriteEpoch);

    public void OnAcknowledged(Expectation before, int[] state)
    {
        if (IsUndisturbed(before)) Get(before.Id).Untouched.Add(state[^1]);
        if (IsUndisturbed(before) && state.Length > Get(before.Id).Acknowledged.Length) Get(before.Id).Acknowledged = state;
    }

    /// <summary>Checks a recovered state against what was known when the recovery began.</summary>
    public void Check(Expectation before, int[] state, string reader)
    {
        Recoveries++;
        var text = $"{reader} gives '{before.Id}' the state [{string.Join(' ', state)}]";
        Require(state.Length == 0 || state.SequenceEqual(_states[state[^1]]), "StatesAreTrue", $"{text}, which no actor has had");
        var isLatest = !IsUndisturbed(before) || state.AsSpan().StartsWith(before.Acknowledged);
        Require(isLatest, "StatesAreTheLatest", $"{text}, but [{string.Join(' ', before.Acknowledged)}] was acknowledged");
        var isErased = state.Length > 0 && before.Erased.Contains(state[0]) && before.RewriteEpoch == RewriteEpoch;
        Require(!isErased, "ErasedStatesStayGone", $"{text}, which was erased");
    }

    /// <summary>Records the start of an erasure, and returns a callback to invoke when the erasure has succeeded.</summary>
    public Action BeginErasure(string id)
    {
        var known = Get(id);
        var startEpoch = RewriteEpoch;

        // Remember the first event of the acknowledged state, which must never reappear. An unacknowledged first event does not count,
        // because its write can arrive after the erasure and legitimately start a new incarnation.
        var incarnation = known.Acknowledged.Take(1).ToList();
        Disturb(known);
        return () =>
        {
            // An import or restore that overlapped the erasure may have brought the events back.
            if (startEpoch == RewriteEpoch && known.Imports == 0) known.Erased.UnionWith(incarnation);
        };
    }

    /// <summary>Runs an erasure or import, during which acknowledged writes to the persistence ID are not guaranteed to survive.</summary>
    public async Task DisturbAsync(string id, bool isImport, Func<Task> work)
    {
        var known = Get(id);
        Change(1);
        try
        {
            await work();
        }
        finally
        {
            Change(-1);
        }

        void Change(int step)
        {
            Disturb(known);
            known.RunningCommands += step;
            if (!isImport) return;
            known.Imports += step;
            known.Erased.Clear();
            RewriteEpoch++;
        }
    }

    public void OnRestore(IEnumerable<int> resurrected)
    {
        Resurrected.UnionWith(resurrected);
        Restores++;
        RewriteEpoch++;
        foreach (var known in _ids.Values)
        {
            Disturb(known);
            known.Erased.Clear();
        }
    }

    private static void Disturb(Id known)
    {
        known.Acknowledged = [];
        known.Untouched.Clear();
        known.Disturbances++;
    }

    private bool IsUndisturbed(Expectation before) =>
        Get(before.Id) is { RunningCommands: 0 } known && known.Disturbances == before.Disturbances && RewriteEpoch == before.RewriteEpoch;

    private Id Get(string id) => _ids.TryGetValue(id, out var known) ? known : _ids[id] = new();

    private sealed class Id
    {
        public int[] Acknowledged { get; set; } = [];

        /// <summary>The first event of each erased incarnation.</summary>
        public HashSet<int> Erased { get; } = [];

        public int Disturbances { get; set; }

        public int RunningCommands { get; set; }

        public List<int> Untouched { get; } = [];

        /// <summary>The number of imports that are in progress.</summary>
        public int Imports { get; set; }
    }
}

/// <summary>The model's state of a persistence ID when a request started, against which the request's result is checked.</summary>
internal sealed record Expectation(string Id, int[] Acknowledged, int[] Erased, int Disturbances, int RewriteEpoch);
