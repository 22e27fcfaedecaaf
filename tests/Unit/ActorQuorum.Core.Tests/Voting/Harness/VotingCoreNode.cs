using ActorQuorum.Core.Voting;
using ActorQuorum.Core.Voting.Members;

namespace ActorQuorum.Core.Tests.Voting.Harness;

internal sealed class VotingCoreNode(VotingCoreCluster cluster, VotingOptions options, VotingEpoch disk, double rate)
{
    private readonly SortedSet<MemberId> _connected = [];
    private readonly Queue<VotingInput> _waiting = new();
    private TimeSpan _pausedUntil;

    public VotingCore Core { get; } = new(options, disk, cluster.Now * rate);

    public VotingMember Self => options.Self;

    public string Name => options.Self.Name;

    public bool IsRunning { get; private set; } = true;

    public TimeSpan DiskDelay { get; set; } = TimeSpan.FromMilliseconds(2);

    public VotingEpoch Disk { get; private set; } = disk;

    public VotingStop? Stop { get; private set; }

    public List<VotingRoleChange> Roles { get; } = [];

    public List<VotingEvent> Events { get; } = [];

    public bool IsActing => Core.IsActing(LocalTime);

    public bool IsPaused => cluster.Now < _pausedUntil;

    public string? Master => Core.Master?.Name;

    private TimeSpan LocalTime => cluster.Now * rate;

    public void Begin()
    {
        EndTurn();
        Tick();
    }

    public void Crash()
    {
        cluster.Note($"{Name} crashes");
        IsRunning = false;
    }

    public void Pause(double seconds)
    {
        cluster.Note($"{Name} pauses for {seconds} s");
        _pausedUntil = cluster.Now + TimeSpan.FromSeconds(seconds);
        cluster.After(TimeSpan.FromSeconds(seconds), Wake);
    }

    public void Leave() => Handle(ActorQuorum.Core.Voting.Dispatch.Instance);

    public void Handle(VotingInput input)
    {
        if (!IsRunning) return;
        if (IsPaused)
        {
            _waiting.Enqueue(input);
            return;
        }

        Core.Step(LocalTime, input);
        EndTurn();
    }

    public override string ToString() =>
        $"{Name} {(IsRunning ? "running" : $"stopped {Stop?.Reason}")} {Core.Role} master={Master} acting={IsActing} "
        + $"epoch={Core.Epoch} {Core.Participation} "
        + $"roster={Core.Roster.Stamp}[{string.Join(',', Core.Roster.Members.Select(entry => entry.Member.Name))}] "
        + $"others=[{string.Join(' ', Core.Others.Select(other => $"{other.Member.Name}:{other.State}"))}]";

    private void Wake()
    {
        if (IsPaused) return;
        while (IsRunning && _waiting.TryDequeue(out var input))
        {
            Core.Step(LocalTime, input);
        }

        if (IsRunning) EndTurn();
    }

    private void Tick()
    {
        if (!IsRunning) return;
        if (!IsPaused) Handle(VotingTick.Instance);
        cluster.After(options.Tick / rate, Tick);
    }

    private void EndTurn()
    {
        var effects = Core.EndTurn();
        Roles.AddRange(effects.RoleChanges);
        Events.AddRange(effects.Events);
        foreach (var role in effects.RoleChanges)
            cluster.Note($"{Name} {role.From}->{role.To} {role.Master?.Name} {role.Epoch} {role.Cause}");
        foreach (var e in effects.Events) cluster.Note($"{Name} {e}");
        if (effects.Persist is { } persist) cluster.After(DiskDelay, () => Persist(persist));
        foreach (var member in effects.Connect) Connect(member);
        foreach (var message in effects.Messages) Send(message);
        foreach (var id in effects.Disconnect) _connected.Remove(id);
        if (effects.Stop is { } stop)
        {
            Stop = stop;
            cluster.Note($"{Name} stops: {stop}");
            IsRunning = false;
        }

        Core.BeginTurn();
        cluster.Check(this);
    }

    private void Persist(PersistEpoch persist)
    {
        if (!IsRunning) return;
        Disk = persist.Epoch;
        Handle(new EpochDurable(persist.Sequence));
    }

    private void Connect(VotingMember member)
    {
        _connected.Add(member.Id);
        if (cluster.Nodes.Find(node => node.Self.Id == member.Id) is not { } other) return;
        Deliver(other, new PeerFound(Self));
    }

    private void Send(VotingMessage message)
    {
        if (_connected.Contains(message.To) && cluster.Nodes.Find(node => node.Self.Id == message.To) is { } other)
            Deliver(other, new MessageReceived(message));
    }

    /// <summary>Delivers a message. On a new connection, each node first learns of the other.</summary>
    private void Deliver(VotingCoreNode other, VotingInput input)
    {
        if (cluster.IsCut(Name, other.Name)) return;
        cluster.After(cluster.Random.Between(cluster.MinLatency, cluster.MaxLatency), () =>
        {
            if (cluster.IsCut(Name, other.Name)) return;
            if (input is MessageReceived) other.Handle(new PeerFound(Self));
            other.Handle(input);
        });
    }
}
