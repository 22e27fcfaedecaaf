using System.Diagnostics.CodeAnalysis;
using ActorQuorum.Core.Raft.Messages;
using ActorQuorum.Remoting.Messages;

namespace ActorQuorum.TestKit.Cluster.Recording;

/// <summary>
/// Records the events of a simulated cluster, without affecting the run, for the web page that replays the run as an animation. Events
/// carry absolute values rather than deltas, so it is safe to apply an event to a state that already reflects it.
/// </summary>
internal sealed class RunRecorder(SimulatedCluster cluster, RecordingWindow window, CancellationToken cancellationToken)
{
    private const int MaxMarkers = 5000;
    private readonly List<object> _markers = [];
    private readonly Dictionary<string, (long Term, MemberId Vote, long Commit)> _lastRecorded = [];
    private readonly Dictionary<string, TimeSpan> _pausedUntil = [];
    private readonly List<string[]> _cuts = [];
    private Exception? _lastFailure;
    private long _lastMessageId;

    private RecordingBuffer Slices => field ??= new(window, CaptureState);

    private long Now => ToMicroseconds(cluster.Now);

    public RunRecording End(GuaranteeViolationException? violation) =>
        new(cluster.Now, violation, RecordedJson.Serialize(_markers), Slices.Choose(violation is not null));

    /// <summary>Adds a line of narration to the replay.</summary>
    public void Narrate(string text) => Add(new { at = Now, @is = "say", text });

    public void Stepped(SimulatedNode node)
    {
        cancellationToken.ThrowIfCancellationRequested();
        if (node.Failure is not { } failure || failure == _lastFailure) return;
        _lastFailure = failure;
        Add(new { at = Now, @is = "fail", node = node.Name, text = failure.Message });
        AddMarker("fail", node.Name);
    }

    /// <summary>Records what a node's Raft core has changed in one batch of inputs.</summary>
    public void TurnEnded(SimulatedNode node, Effects effects)
    {
        var name = node.Name;
        var core = node.Core;
        foreach (var change in effects.RoleChanges) Add(name, change);
        var known = _lastRecorded.GetValueOrDefault(name);
        if (known.Term != core.Term || known.Vote != core.Vote)
            Add(new { at = Now, @is = "vote", node = name, term = core.Term, vote = GetName(core.Vote) });
        if (effects.Configuration is { Latest: var latest })
            Add(new
            {
                at = Now, @is = "members", node = name, voters = RecordedNode.GetVoterNames(latest, GetName), isJoint = latest.IsJoint,
            });
        if (effects.Persist is { } persist) Add(name, persist);
        if (known.Commit != core.CommitIndex) Add(new { at = Now, @is = "commit", node = name, commit = core.CommitIndex });
        _lastRecorded[name] = (core.Term, core.Vote, core.CommitIndex);
    }

    public void Started(SimulatedNode node)
    {
        _lastRecorded.Remove(node.Name);
        Add(new { at = Now, @is = "start", node = RecordedNode.Of(node, GetName) });
        AddMarker("start", node.Name);
    }

    public void Stopped(SimulatedNode node)
    {
        _pausedUntil.Remove(node.Name);
        Add(new { at = Now, @is = "stop", node = RecordedNode.Of(node, GetName) });
        AddMarker("stop", node.Name);
    }

    public void Paused(SimulatedNode node, TimeSpan duration)
    {
        _pausedUntil[node.Name] = cluster.Now + duration;
        Add(new { at = Now, @is = "pause", node = node.Name, until = ToMicroseconds(cluster.Now + duration) });
        AddMarker("pause", node.Name);
    }

    /// <summary>Records a change to a stopped node's disk: "wipe", "reset" or "solo".</summary>
    public void DiskChanged(string what, SimulatedNode node)
    {
        Add(new { at = Now, @is = "disk", what, node = RecordedNode.Of(node, GetName) });
        AddMarker("disk", node.Name);
    }

    /// <summary>Records any other fault. <paramref name="what"/> is a key of <c>faults</c> in the page's <c>sentences.js</c>.</summary>
    public void FaultInjected(string what, SimulatedNode node) => Add(new { at = Now, @is = "fault", what, node = node.Name });

    public void Cut(MemberId from, MemberId to)
    {
        if (GetName(from) is not { } source || GetName(to) is not { } target) return;
        Add(new { at = Now, @is = "cut", from = source, to = target });
        AddMarker("cut", source);
        _cuts.Add([source, target]);
    }

    public void Healed()
    {
        if (_cuts.Count == 0) return;
        Add(new { at = Now, @is = "heal" });
        AddMarker("heal", node: null);
        _cuts.Clear();
    }

    /// <summary>Records a sent message and returns its id. <paramref name="delay"/> is null if the network drops the message.</summary>
    public long Sent(MemberId from, MemberId to, PeerMessage message, TimeSpan? delay)
    {
        var due = delay is { } latency ? ToMicroseconds(cluster.Now + latency) : (long?)null;
        Add(new
        {
            at = Now, @is = "send", id = ++_lastMessageId, from = GetName(from), to = GetName(to), due, message = RecordedMessage.Of(
                message),
        });
        return _lastMessageId;
    }

    /// <summary>Records the arrival or loss of a message. Its id is null if it was sent before recording started.</summary>
    public void Arrived(long? message, bool isLost)
    {
        if (message is { } id) Add(new { at = Now, @is = isLost ? "lose" : "arrive", id });
    }

    private void Add(string node, RoleChange change)
    {
        Add(new
        {
            at = Now, @is = "role", node, role = change.To, was = change.From, term = change.Term,
            leader = GetName(change.Leader), cause = change.Cause,
            other = GetName(change.Other), silence = ToMicroseconds(change.Silence), votes = change.Votes.Select(GetName),
        });
        if (change.To == Role.Leader) AddMarker("lead", node);
    }

    private void Add(string node, PersistRequest persist)
    {
        // Skip a write that changes only the term or the vote. Base is the new start of the log after a snapshot.
        var from = persist.Entries.IsEmpty ? persist.TruncateFrom : persist.Entries[0].Index;
        if (from == 0 && persist.Base is null) return;
        Add(new
        {
            at = Now, @is = "log", node, start = persist.Base?.Index, isReset = persist.Base?.IsReset, from = from > 0 ? from : (long?)null,
            terms = RecordedNode.RunLengthEncode(persist.Entries.Select(entry => entry.Term)),
        });
    }

    private void Add<[DynamicallyAccessedMembers(DynamicallyAccessedMemberTypes.PublicProperties)] T>(T recordedEvent)
        where T : class => Slices.GetSlice(cluster.Now)?.Add(recordedEvent);

    /// <summary>Records a key event as a marker. Markers cover the whole run, including the time outside the recording window.</summary>
    private void AddMarker(string what, string? node)
    {
        if (_markers.Count < MaxMarkers) _markers.Add(RecordedJson.PreserveProperties(new { at = Now, @is = what, node }));
    }

    private object CaptureState() => RecordedJson.PreserveProperties(new
    {
        // A node without an incarnation (data directory ID) has never started.
        nodes = cluster.Nodes.Where(node => node.Incarnation != 0).Select(node => RecordedNode.Of(node, GetName) with
        {
            PausedUntil = _pausedUntil.TryGetValue(node.Name, out var until) && until > cluster.Now ? ToMicroseconds(until) : null,
        }),
        cuts = _cuts,
    });

    private string? GetName(MemberId id) => id.IsNone ? null : cluster.Nodes.FirstOrDefault(node => node.Id == id)?.Name ?? id.ToString();

    private static long ToMicroseconds(TimeSpan time) => time.Ticks / TimeSpan.TicksPerMicrosecond;
}
