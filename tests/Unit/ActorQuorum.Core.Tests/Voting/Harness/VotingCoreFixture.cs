using ActorQuorum.Core.Voting;
using ActorQuorum.Core.Voting.Members;

namespace ActorQuorum.Core.Tests.Voting.Harness;

/// <summary>One core whose peers are simulated by the test, to produce message orderings that are rare among real nodes.</summary>
internal sealed class VotingCoreFixture(VotingOptions options)
{
    private readonly Dictionary<MemberId, long> _sequences = [];
    private readonly Dictionary<MemberId, TimeSpan> _lastSent = [];

    public VotingCore Core { get; } = new(options, VotingEpoch.None, TimeSpan.Zero);

    public TimeSpan Now { get; private set; }

    public List<VotingMessage> Sent { get; } = [];

    public List<VotingEvent> Events { get; } = [];

    public List<PersistEpoch> Persists { get; } = [];

    public List<MemberId> Disconnected { get; } = [];

    public VotingStop? Stop { get; private set; }

    public IEnumerable<Beat> Beats => Sent.OfType<Beat>();

    public static VotingMember Member(string name, ulong id, int port = 0, long? birthMs = null) =>
        new(new MemberId(id), name, $"10.0.0.{id}", port == 0 ? 8080 + (int)id : port, birthMs ?? 1000 * (long)id);

    public void Handle(VotingInput input)
    {
        Core.Step(Now, input);
        var effects = Core.EndTurn();
        Sent.AddRange(effects.Messages);
        Events.AddRange(effects.Events);
        if (effects.Persist is { } persist) Persists.Add(persist);
        Disconnected.AddRange(effects.Disconnect);
        Stop ??= effects.Stop;
        foreach (var beat in effects.Messages.OfType<Beat>()) _lastSent[beat.To] = beat.SentAt;
        Core.BeginTurn();
    }

    /// <summary>Receives a beat that echoes this node's last beat. The test can modify it before delivery.</summary>
    public void Receive(VotingMember from, Func<Beat, Beat>? change = null)
    {
        Handle(new PeerFound(from));
        var beat = new Beat(
            from.Id, Core.Self.Id, Next(from.Id), Now, _lastSent.GetValueOrDefault(from.Id), VotingEpoch.None, MemberId.None,
            ClaimState.None, default, from.Id, VotingMetric.EarliestBirth, 0, FormationId.None, 0, Participation.Ordinary, 0);
        Handle(new MessageReceived(change?.Invoke(beat) ?? beat));
    }

    public void ReceiveRoster(VotingMember from, VotingEpoch epoch, ClaimState claimState, Roster roster) =>
        Handle(new MessageReceived(new RosterUpdate(from.Id, Core.Self.Id, Next(from.Id), Now, epoch, claimState, roster)));

    public Roster CreateRoster(RosterStamp stamp, params VotingMember[] members) => new(
        stamp,
        [.. members.OrderBy(member => member.Id)
            .Select(member => new RosterEntry(member, member.Id == Core.Self.Id ? Core.LastSentSequence : 0))],
        []);

    public void MakeDurable() => Handle(new EpochDurable(Persists[^1].Sequence));

    /// <summary>Advances the time with a tick every 50 ms, and calls <paramref name="beforeTick"/> before each tick.</summary>
    public void Run(double seconds, Action? beforeTick = null)
    {
        var end = Now + TimeSpan.FromSeconds(seconds);
        while (Now < end && Stop is null)
        {
            Now += TimeSpan.FromMilliseconds(50);
            beforeTick?.Invoke();
            Handle(VotingTick.Instance);
        }
    }

    /// <summary>Advances the time without ticks or messages.</summary>
    public void Pause(double seconds) => Now += TimeSpan.FromSeconds(seconds);

    private long Next(MemberId id) => _sequences[id] = _sequences.GetValueOrDefault(id) + 1;
}
