using ActorQuorum.Core.Raft;
using ActorQuorum.Core.Raft.Log;
using ActorQuorum.Remoting.Messages;
using ActorQuorum.TestKit.Cluster;

namespace ActorQuorum.TestKit.Recording;

/// <summary>
/// Records the events of a cluster, so that the replay page can show them. It only observes: the run stays the same. An event has the new
/// values, not their differences, so it can be applied to a state that already includes it.
/// </summary>
internal sealed class RunRecorder
{
    private const int MostMarks = 5000;
    private readonly SimulatedCluster _cluster;
    private readonly CancellationToken _cancellationToken;
    private readonly RecordingBuffer _slices;
    private readonly List<object> _marks = [];
    private readonly Dictionary<MemberId, string> _names = [];
    private readonly Dictionary<string, (long Term, MemberId Vote, long Commit)> _known = [];
    private readonly Dictionary<string, TimeSpan> _pausedUntil = [];
    private readonly List<string[]> _cuts = [];
    private Exception? _lastFailure;
    private long _messages;

    /// <summary>Creates a recorder.</summary>
    /// <param name="cluster">The cluster to record.</param>
    /// <param name="window">The part of the run to keep.</param>
    /// <param name="cancellationToken">Ends the run with an <see cref="OperationCanceledException"/>.</param>
    public RunRecorder(SimulatedCluster cluster, RecordingWindow window, CancellationToken cancellationToken)
    {
        (_cluster, _cancellationToken) = (cluster, cancellationToken);
        _slices = new(window, Describe);
    }

    private long Now => InMicroseconds(_cluster.Now);

    /// <summary>Returns what was recorded.</summary>
    /// <param name="violation">The guarantee that the run violated at its end, or null.</param>
    public RunRecording End(GuaranteeViolationException? violation) =>
        new(_cluster.Now, violation, RecordedSlice.ToJson(_marks), _slices.Choose(violation is not null));

    /// <summary>Adds an explanation for the reader.</summary>
    public void Say(string text) => Add(new { at = Now, @is = "say", text });

    /// <summary>Called after each step of a node.</summary>
    public void Stepped(SimulatedNode node)
    {
        _cancellationToken.ThrowIfCancellationRequested();
        if (node.Failure is not { } failure || failure == _lastFailure) return;
        _lastFailure = failure;
        Add(new { at = Now, @is = "fail", node = node.Name, text = failure.Message });
        Mark("fail", node.Name);
    }

    /// <summary>Called at the end of a turn of a core.</summary>
    public void TurnEnded(SimulatedNode node, Effects effects)
    {
        var (name, core) = (node.Name, node.Core);
        foreach (var change in effects.RoleChanges) Add(name, change);
        var known = _known.GetValueOrDefault(name);
        if (known.Term != core.Term || known.Vote != core.Vote) Add(new { at = Now, @is = "vote", node = name, term = core.Term, vote = NameOf(core.Vote) });
        if (effects.Configuration is { Latest: var latest })
            Add(new { at = Now, @is = "members", node = name, voters = RecordedNode.VotersOf(latest, NameOf), isJoint = latest.IsJoint });
        if (effects.Persist is { } persist) Add(name, persist);
        if (known.Commit != core.CommitIndex) Add(new { at = Now, @is = "commit", node = name, commit = core.CommitIndex });
        _known[name] = (core.Term, core.Vote, core.CommitIndex);
    }

    /// <summary>Called when a node starts.</summary>
    public void Started(SimulatedNode node)
    {
        _known.Remove(node.Name);
        Add(new { at = Now, @is = "start", node = RecordedNode.Of(node, NameOf) });
        Mark("start", node.Name);
    }

    /// <summary>Called when the process of a node has ended.</summary>
    public void Stopped(SimulatedNode node)
    {
        _pausedUntil.Remove(node.Name);
        Add(new { at = Now, @is = "stop", node = RecordedNode.Of(node, NameOf) });
        Mark("stop", node.Name);
    }

    /// <summary>Called when a process is paused.</summary>
    public void Paused(SimulatedNode node, TimeSpan duration)
    {
        _pausedUntil[node.Name] = _cluster.Now + duration;
        Add(new { at = Now, @is = "pause", node = node.Name, until = InMicroseconds(_cluster.Now + duration) });
        Mark("pause", node.Name);
    }

    /// <summary>Called when the disk of a stopped node was changed.</summary>
    /// <param name="what">wipe, reset or solo.</param>
    /// <param name="node">The node.</param>
    public void DiskChanged(string what, SimulatedNode node)
    {
        Add(new { at = Now, @is = "disk", what, node = RecordedNode.Of(node, NameOf) });
        Mark("disk", node.Name);
    }

    /// <summary>Called when an operator or a fault does something else to a node.</summary>
    /// <param name="what">One of the keys of <c>faults</c> in the page's <c>sentences.js</c>.</param>
    /// <param name="node">The node.</param>
    public void Disturbed(string what, SimulatedNode node) => Add(new { at = Now, @is = "fault", what, node = node.Name });

    /// <summary>Called when the network drops all messages in one direction from now on.</summary>
    public void Cut(MemberId from, MemberId to)
    {
        if (NameOf(from) is not { } source || NameOf(to) is not { } target) return;
        Add(new { at = Now, @is = "cut", from = source, to = target });
        Mark("cut", source);
        _cuts.Add([source, target]);
    }

    /// <summary>Called when the network works again.</summary>
    public void Healed()
    {
        if (_cuts.Count == 0) return;
        Add(new { at = Now, @is = "heal" });
        Mark("heal", node: null);
        _cuts.Clear();
    }

    /// <summary>Called when a message is sent.</summary>
    /// <param name="from">The sender.</param>
    /// <param name="to">The receiver.</param>
    /// <param name="message">The message.</param>
    /// <param name="delay">When it arrives; null if the network loses it.</param>
    /// <returns>The number of the message.</returns>
    public long Sent(MemberId from, MemberId to, PeerMessage message, TimeSpan? delay)
    {
        var due = delay is { } flight ? InMicroseconds(_cluster.Now + flight) : (long?)null;
        Add(new { at = Now, @is = "send", id = ++_messages, from = NameOf(from), to = NameOf(to), due, message = RecordedMessage.Of(message) });
        return _messages;
    }

    /// <summary>Called when a message has arrived, or was lost on its way.</summary>
    /// <param name="message">Its number; null if it was sent before the recording.</param>
    /// <param name="isLost">Whether it was lost.</param>
    public void Arrived(long? message, bool isLost)
    {
        if (message is { } id) Add(new { at = Now, @is = isLost ? "lose" : "arrive", id });
    }

    private void Add(string node, RoleChange change)
    {
        Add(new
        {
            at = Now, @is = "role", node, role = change.To, was = change.From, term = change.Term, leader = NameOf(change.Leader), cause = change.Cause,
            other = NameOf(change.Other), silence = InMicroseconds(change.Silence), votes = change.Votes.Select(NameOf),
        });
        if (change.To == Role.Leader) Mark("lead", node);
    }

    private void Add(string node, Persist persist)
    {
        var from = persist.Entries.IsEmpty ? persist.TruncateFrom : persist.Entries[0].Index;
        if (from == 0 && persist.Base is null) return;
        Add(new
        {
            at = Now, @is = "log", node, start = persist.Base?.Index, isReset = persist.Base?.IsReset, from = from > 0 ? from : (long?)null,
            terms = RecordedNode.Runs(persist.Entries.Select(entry => entry.Term)),
        });
    }

    private void Add(object happening) => _slices.At(_cluster.Now)?.Add(happening);

    private void Mark(string what, string? node)
    {
        if (_marks.Count < MostMarks) _marks.Add(new { at = Now, @is = what, node });
    }

    private object Describe() => new
    {
        nodes = _cluster.Nodes.Where(node => node.Incarnation != 0).Select(node => RecordedNode.Of(node, NameOf) with
        {
            PausedUntil = _pausedUntil.TryGetValue(node.Name, out var until) && until > _cluster.Now ? InMicroseconds(until) : null,
        }),
        cuts = _cuts,
    };

    private string? NameOf(MemberId id)
    {
        if (id.IsNone) return null;
        if (_names.TryGetValue(id, out var name)) return name;
        foreach (var node in _cluster.Nodes) _names[node.Id] = node.Name;
        return _names.GetValueOrDefault(id) ?? id.ToString();
    }

    private static long InMicroseconds(TimeSpan time) => time.Ticks / TimeSpan.TicksPerMicrosecond;
}
