namespace ActorQuorum.PropertyTests.Lineages;

/// <summary>The operator's intent for a command that creates a cluster from existing data.</summary>
internal enum Purpose
{
    /// <summary><c>aq solo</c> or a drill.</summary>
    Fork,

    /// <summary><c>aq recover</c> or a restore, without options.</summary>
    Recover,

    /// <summary><c>aq recover</c> or a restore, with <c>--replace</c>.</summary>
    Replace,
}

/// <summary>
/// The model's own record of a cluster, and of the clusters that the operator meant to replace with it. It shares no code with the
/// product's lineage, so that a bug there cannot hide in the oracle too.
/// </summary>
internal sealed class IntendedCluster
{
    private readonly List<IntendedCluster> _replaced = [];

    /// <summary>The replaced clusters, and those that they have replaced in turn.</summary>
    private readonly HashSet<IntendedCluster> _predecessors = [];

    /// <summary>The nearest cluster that was created as a fork, among this one and its sources.</summary>
    private readonly IntendedCluster? _forkRoot;

    /// <summary>Records a cluster that was bootstrapped without data.</summary>
    public IntendedCluster(int number)
    {
        Number = number;
        Origin = this;
    }

    /// <summary>Records a cluster that the operator has created from the data of <paramref name="source"/>.</summary>
    public IntendedCluster(IntendedCluster source, Purpose purpose, IReadOnlyList<IntendedCluster> earlier)
    {
        Number = earlier.Count;
        Origin = source.Origin;
        IsFork = purpose == Purpose.Fork || (purpose == Purpose.Recover && source.IsFork);
        _forkRoot = purpose == Purpose.Fork ? this : source._forkRoot;
        var relatives = earlier.Where(other => other.Origin == Origin).ToList();
        _replaced.AddRange(relatives.Where(other => other.IsFork && other._forkRoot == _forkRoot));
        if (!IsFork) _replaced.AddRange(relatives.Where(other => !other.IsFork));
        _predecessors.UnionWith(_replaced.SelectMany(replaced => replaced._predecessors.Append(replaced)));
    }

    /// <summary>The position in the order of creation, starting at zero.</summary>
    public int Number { get; }

    public IntendedCluster Origin { get; }

    public bool IsFork { get; }

    /// <summary>Whether the cluster was bootstrapped by accident, after a disk was lost.</summary>
    public bool IsAccident => Origin.Number > 0;

    /// <summary>
    /// Whether file backups have left the cluster without a majority of original directories. That breaks the first assumption of
    /// docs/reference/key-value-store.md, so a member may stop to protect its newer data.
    /// </summary>
    public bool WasRolledBack { get; set; }

    /// <summary>For each cluster that had replaced this one, when the operator first put this cluster's files back afterwards.</summary>
    public Dictionary<IntendedCluster, TimeSpan> RolledBackAfter { get; } = [];

    /// <summary>The keys that members had applied when they stopped.</summary>
    public HashSet<string> KeysOfStoppedMembers { get; } = [];

    public bool Replaces(IntendedCluster other) => _replaced.Contains(other);

    /// <summary>Whether a client gets from <paramref name="other"/> to this cluster by following any number of replacements.</summary>
    public bool Continues(IntendedCluster other) => this == other || _predecessors.Contains(other);

    public override string ToString() => $"{(IsFork ? "fork" : IsAccident ? "accident" : "cluster")} C{Number}";
}
