using System.Globalization;
using ActorQuorum.Core.Voting;
using ActorQuorum.Core.Voting.Members;

namespace ActorQuorum.Core.Tests.Voting.Harness;

/// <summary>
/// Runs broadcast election cores in virtual time, over a network that can be partitioned. After each step, it checks that no two nodes act
/// as master in the same formation or in the same epoch.
/// </summary>
internal sealed class VotingCoreCluster(ulong seed = 1)
{
    private const long EpochMs = 1_700_000_000_000;
    private static readonly TimeSpan s_broadcastPause = TimeSpan.FromSeconds(1);
    private readonly PriorityQueue<Action, (TimeSpan Due, long Sequence)> _events = new();
    private readonly SortedDictionary<(FormationId, long), string> _masters = [];
    private long _sequence;

    public SplitMix64 Random { get; } = new(seed);

    public TimeSpan Now { get; private set; }

    public List<VotingCoreNode> Nodes { get; } = [];

    public HashSet<(string From, string To)> Cuts { get; } = [];

    public TimeSpan MinLatency { get; set; } = TimeSpan.FromMilliseconds(1);

    public TimeSpan MaxLatency { get; set; } = TimeSpan.FromMilliseconds(2);

    /// <summary>The number of lost datagrams per thousand.</summary>
    public int LostDatagrams { get; set; }

    public List<string> Log { get; } = [];

    public IEnumerable<VotingCoreNode> Running => Nodes.Where(node => node.IsRunning);

    public VotingCoreNode[] Masters => [.. Running.Where(node => node.IsActing)];

    public VotingCoreNode this[string name] => Nodes.Last(node => node.Name == name);

    /// <summary>Starts a node. A restarted node keeps its disk.</summary>
    public VotingCoreNode Start(
        string name, int port = 8080, string? host = null, Func<VotingOptions, VotingOptions>? configure = null, double rate = 1)
    {
        var former = Nodes.LastOrDefault(node => node.Name == name && (host is null || node.Self.Host == host));
        var birthMs = EpochMs + (long)Now.TotalMilliseconds;
        host ??= former?.Self.Host ?? $"10.0.0.{Nodes.Count + 1}";
        var self = new VotingMember(VotingMember.ComputeId(name, host, port, birthMs, Random.Next()), name, host, port, birthMs);
        var options = new VotingOptions { Self = self, Seed = Random.Next() };
        if (configure is not null) options = configure(options);
        var node = new VotingCoreNode(this, options, former?.Disk ?? VotingEpoch.None, rate);
        Nodes.Add(node);
        Broadcast(node);
        node.Begin();
        return node;
    }

    public VotingCoreNode[] StartMany(int count, TimeSpan interval = default)
    {
        var nodes = new VotingCoreNode[count];
        for (var i = 0; i < count; i++)
        {
            nodes[i] = Start(((char)('A' + i)).ToString(), 8080 + i);
            if (interval > TimeSpan.Zero) RunFor(interval);
        }

        return nodes;
    }

    public void Cut(IEnumerable<string> one, IEnumerable<string> other)
    {
        foreach (var a in one)
        {
            foreach (var b in other)
            {
                Cuts.Add((a, b));
                Cuts.Add((b, a));
            }
        }
    }

    /// <summary>Whether all running nodes have this master and a stable roster of this size.</summary>
    public bool AgreesOn(string master, int members) =>
        Running.Count() == members && this[master].IsActing && Masters.Length == 1
        && Running.All(node => node.Master == master && !node.Core.Roster.IsChanging && node.Core.Roster.Members.Length == members
            && node.Core.Roster.Contains(node.Self.Id));

    public void Heal() => Cuts.Clear();

    public bool IsCut(string from, string to) => Cuts.Contains((from, to));

    public void After(TimeSpan delay, Action action) => _events.Enqueue(action, (Now + delay, _sequence++));

    public void RunFor(double seconds) => RunFor(TimeSpan.FromSeconds(seconds));

    public void RunFor(TimeSpan duration) => RunUntil(static () => false, duration);

    /// <summary>Runs until a condition is true, and returns how long that took.</summary>
    public TimeSpan RunUntil(Func<bool> isReached, double withinSeconds, string what)
    {
        var from = Now;
        if (!RunUntil(isReached, TimeSpan.FromSeconds(withinSeconds)))
            throw new TimeoutException(
                $"timed out after {withinSeconds} s waiting until {what}\n{this}\n{string.Join('\n', Log.TakeLast(60))}");
        return Now - from;
    }

    public void Note(string text) => Log.Add(string.Create(CultureInfo.InvariantCulture, $"{Now.TotalMilliseconds,10:F1} {text}"));

    public override string ToString() => string.Join('\n', Nodes.Select(node => node.ToString()));

    public void Check(VotingCoreNode node)
    {
        if (!node.IsActing) return;
        var epoch = node.Core.ActingEpoch;
        if (node.Core.DurableEpoch.Counter < epoch.Counter)
            throw new InvalidOperationException($"{node.Name} acts in {epoch}, which is not durable\n{Diagnostics}");
        if (!_masters.TryAdd((epoch.Formation, epoch.Counter), node.Name + node.Self.Id)
            && _masters[(epoch.Formation, epoch.Counter)] != node.Name + node.Self.Id)
            throw new InvalidOperationException($"epoch {epoch} has two masters\n{Diagnostics}");
        foreach (var other in Running)
        {
            if (other != node && other.IsActing && other.Core.ActingEpoch.Formation == epoch.Formation)
                throw new InvalidOperationException($"{node.Name} and {other.Name} both act as master in {epoch.Formation}\n{Diagnostics}");
        }
    }

    private string Diagnostics => $"{this}\n{string.Join('\n', Log.TakeLast(150))}";

    private bool RunUntil(Func<bool> isReached, TimeSpan within)
    {
        var deadline = Now + within;
        while (!isReached())
        {
            if (!_events.TryPeek(out _, out var next) || next.Due > deadline)
            {
                Now = deadline;
                return isReached();
            }

            var action = _events.Dequeue();
            Now = next.Due;
            action();
        }

        return true;
    }

    private void Broadcast(VotingCoreNode from)
    {
        if (!from.IsRunning) return;
        foreach (var to in Running.ToArray())
        {
            if (to == from || IsCut(from.Name, to.Name) || Random.Below(1000) < LostDatagrams) continue;
            After(Random.Between(MinLatency, MaxLatency), () => to.Handle(new PeerFound(from.Self)));
        }

        After(s_broadcastPause, () => Broadcast(from));
    }
}
