using static ActorQuorum.Proofs.JournalClusters.EventLedger;

namespace ActorQuorum.Proofs.JournalOperators;

/// <summary>
/// Knows each state that an actor has had. An event is a serial number, and a state is the list of its events. So each event has exactly
/// one true state, and the first event of that state names a life of the id.
/// </summary>
internal sealed class StateLedger
{
    private readonly Dictionary<int, int[]> _states = [];
    private readonly Dictionary<string, Id> _ids = [];

    /// <summary>The number of restores and imports that have begun or ended. Either can bring back or lose what it likes.</summary>
    public int Upheavals { get; private set; }

    public int Restores { get; private set; }

    /// <summary>The events that were gone until a restore. A projection may have passed their place meanwhile.</summary>
    public HashSet<int> Returned { get; } = [];

    /// <summary>The acknowledged events that no operator has touched since. Their actors can have deleted them.</summary>
    public IEnumerable<int> Untouched => _ids.Values.SelectMany(id => id.Untouched);

    public int Events => _states.Count;

    public int Recoveries { get; private set; }

    /// <summary>Returns the state after a new event.</summary>
    public int[] Extend(int[] state)
    {
        int[] next = [.. state, _states.Count + 1];
        return _states[next[^1]] = next;
    }

    /// <summary>Returns what a request that begins now can rely on.</summary>
    public Expectation Expect(string id) => new(id, Get(id).Acknowledged, [.. Get(id).Erased], Get(id).Disturbances, Upheavals);

    public void OnAcknowledged(Expectation before, int[] state)
    {
        if (IsUndisturbed(before)) Get(before.Id).Untouched.Add(state[^1]);
        if (IsUndisturbed(before) && state.Length > Get(before.Id).Acknowledged.Length) Get(before.Id).Acknowledged = state;
    }

    public void Check(Expectation before, int[] state, string reader)
    {
        Recoveries++;
        var text = $"{reader} gives '{before.Id}' the state [{string.Join(' ', state)}]";
        Require(state.Length == 0 || state.SequenceEqual(_states[state[^1]]), "StatesAreTrue", $"{text}, which no actor has had");
        var isLatest = !IsUndisturbed(before) || state.AsSpan().StartsWith(before.Acknowledged);
        Require(isLatest, "StatesAreTheLatest", $"{text}, but [{string.Join(' ', before.Acknowledged)}] was acknowledged");
        var isErased = state.Length > 0 && before.Erased.Contains(state[0]) && before.Upheavals == Upheavals;
        Require(!isErased, "ErasedStatesStayGone", $"{text}, which was erased");
    }

    /// <summary>Returns what to call when the erasure has succeeded.</summary>
    public Action BeginErasure(string id)
    {
        var known = Get(id);
        var upheavals = Upheavals;

        // A first event that is still under way can be stored after the erasure, and begins a new life then.
        var life = known.Acknowledged.Take(1).ToList();
        Disturb(known);
        return () =>
        {
            if (upheavals == Upheavals && known.Imports == 0) known.Erased.UnionWith(life);
        };
    }

    /// <summary>While work that can remove events is under way, an acknowledgement promises nothing.</summary>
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
            known.Busy += step;
            if (!isImport) return;
            known.Imports += step;
            known.Erased.Clear();
            Upheavals++;
        }
    }

    public void OnRestore(IEnumerable<int> returned)
    {
        Returned.UnionWith(returned);
        Restores++;
        Upheavals++;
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
        Get(before.Id) is { Busy: 0 } known && known.Disturbances == before.Disturbances && Upheavals == before.Upheavals;

    private Id Get(string id) => _ids.TryGetValue(id, out var known) ? known : _ids[id] = new();

    private sealed class Id
    {
        public int[] Acknowledged { get; set; } = [];

        /// <summary>The first events of the lives that are erased.</summary>
        public HashSet<int> Erased { get; } = [];

        public int Disturbances { get; set; }

        public int Busy { get; set; }

        public List<int> Untouched { get; } = [];

        public int Imports { get; set; }
    }
}

internal sealed record Expectation(string Id, int[] Acknowledged, int[] Erased, int Disturbances, int Upheavals);
