namespace ActorQuorum.Chaos.Banking;

/// <summary>A process's view of the Akka.Cluster: the status of each member by its id.</summary>
internal sealed record BankView(string Self, Dictionary<string, string> Members, int Unreachable)
{
    public bool IsUp => Members.GetValueOrDefault(Self) == "Up";

    public bool IsDisjointFrom(BankView other) => !Members.Keys.Any(other.Members.ContainsKey);

    public override string ToString() => $"{Self} sees {string.Join(' ', Members)}, of which {Unreachable} are unreachable";
}

/// <summary>Looks for two clusters in views that were read one after another.</summary>
internal sealed class BankViews
{
    private readonly Dictionary<string, (BankView View, int Number)> _latestUp = [];
    private readonly HashSet<string> _seenMembers = [];

    public int Count { get; private set; }

    /// <summary>The number of clusters that were seen, one after another.</summary>
    public int Clusters { get; private set; }

    /// <exception cref="InvalidDataException">The process was Up before and after another one was Up in a different cluster.</exception>
    public void Add(BankView view)
    {
        Count++;
        if (!view.IsUp) return;
        if (!view.Members.Keys.Any(_seenMembers.Contains)) Clusters++;
        _seenMembers.UnionWith(view.Members.Keys);
        if (_latestUp.TryGetValue(view.Self, out var previous))
        {
            foreach (var (other, _) in _latestUp.Values.Where(other => other.Number > previous.Number))
            {
                if (other.IsDisjointFrom(previous.View) && other.IsDisjointFrom(view))
                    throw new InvalidDataException($"two clusters: {view}, and {other}");
            }
        }

        _latestUp[view.Self] = (view, Count);
    }
}
