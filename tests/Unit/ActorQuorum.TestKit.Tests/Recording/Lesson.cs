using ActorQuorum.TestKit.Cluster;
using ActorQuorum.TestKit.Cluster.Recording;

namespace ActorQuorum.TestKit.Tests.Recording;

/// <summary>A scripted, narrated run for the replay page. The network is slowed down so that messages are visible in flight.</summary>
internal sealed class Lesson
{
    private readonly SimulatedCluster _cluster;
    private RunRecorder? _recorder;

    private Lesson(ulong seed)
    {
        _cluster = new(5, seed);
        SlowDown();
    }

    /// <summary>Records the election of the first leader.</summary>
    public static RunRecording Election()
    {
        var lesson = new Lesson(seed: 11);
        lesson.Narrate("Five nodes start without a leader. Each node waits for its own random timeout.");
        lesson.Until(Role.PreCandidate, "{0} times out first. Before it starts an election, it asks whether it could win.");
        lesson.Until(
            Role.Candidate,
            "A majority would vote for it. So {0} begins a new term, votes for itself, and asks for votes. "
            + "Each node has one vote in a term.");
        var leader = lesson.Until(
            Role.Leader,
            "{0} has the votes of a majority. No other node can win a majority in this term, so there is only one leader.");
        lesson.Run(60);
        lesson.Narrate($"The heartbeats of {leader.Name} tell the others that it is alive. Otherwise, they would elect another leader.");
        lesson.Run(140);
        lesson.Write(leader, $"A client writes to {leader.Name}, which sends the new entry to all nodes.");
        lesson.Narrate(
            "A majority has the entry on disk: it is committed, and the client gets its answer. "
            + "The others learn this with the next messages.");
        lesson.Run(120);
        return lesson.End();
    }

    /// <summary>Records what happens when a leader crashes during a write.</summary>
    public static RunRecording Crash()
    {
        var lesson = new Lesson(seed: 3);
        var first = lesson.Prepare();
        lesson.Narrate($"{first.Name} is the leader. All nodes have the same log.");
        lesson.Run(80);
        var last = first.Core.Log.LastIndex;
        lesson._cluster.Put(first, "colour", "green");
        lesson.Narrate($"A client writes to {first.Name}. The new entry is on its way.");
        lesson.RunUntil(() => lesson.Others(first).Any(node => node.DurableIndex > last), "another node has the entry");
        lesson._cluster.Crash(first);
        lesson.Narrate(
            $"{first.Name} crashes before it can answer the client. "
            + "Other nodes have the entry, but they do not know whether it is committed.");
        lesson.Until(
            Role.PreCandidate,
            "There was no heartbeat for a while, and {0} is the first to notice. "
            + "Nodes only vote for a log that is at least as new as their own.");
        var second = lesson.Until(
            Role.Leader,
            "{0} is the new leader. It has the entry, so the write is not lost. "
            + "When it commits an entry of its own, the earlier entry is committed too.");
        lesson.RunUntil(() => second.CommitIndex == second.Core.Log.LastIndex, "all entries are committed");
        lesson.Run(100);
        lesson._cluster.Restart(first);
        lesson.Narrate($"{first.Name} starts again. It is a follower now, and gets the entries that it missed.");
        lesson.Converge();
        return lesson.End();
    }

    /// <summary>Records a network that splits and heals.</summary>
    public static RunRecording Partition()
    {
        var lesson = new Lesson(seed: 5);
        var cluster = lesson._cluster;
        var first = lesson.Prepare();
        var minorityFollower = lesson.Others(first).First();
        lesson.Narrate($"{first.Name} is the leader of five nodes.");
        lesson.Run(80);
        string[] minority = [first.Name, minorityFollower.Name];
        cluster.Partition(minority, [.. cluster.Nodes.Select(node => node.Name).Except(minority)]);
        lesson.Narrate(
            $"The network splits. {first.Name} still believes that it is the leader, but it can reach only {minorityFollower.Name}.");
        lesson.Run(40);
        var pendingWrite = cluster.Put(first, "colour", "red");
        lesson.Narrate(
            $"A client writes to {first.Name}. Two of five nodes store the entry. "
            + "That is not a majority, so the entry is not committed, and the client gets no answer.");
        lesson.RunUntil(() => first.Role != Role.Leader, "the old leader steps down");
        lesson.Narrate($"{first.Name} has not heard from a majority for too long, and steps down.");
        lesson.RunUntil(() => cluster.Leader is { } other && !minority.Contains(other.Name), "the majority elects a leader");
        var second = cluster.Leader!;
        lesson.Narrate($"The other three nodes are a majority. {second.Name} becomes their leader in a new term.");
        lesson.Run(80);
        lesson.Write(second, $"A client writes to {second.Name}, and this entry is committed.");
        lesson.Run(80);
        cluster.Heal();
        lesson.SlowDown();
        lesson.Narrate($"The network works again. {first.Name} hears of the new term, and follows {second.Name}.");
        lesson.RunUntil(() => first.LogTerms[^1] == second.Term, "the old leader has the entries of the new one");
        lesson.Narrate(
            $"{second.Name} has replaced the entry that was never committed. "
            + $"{first.Name} still has the client's request, and forwards it.");
        lesson.RunUntil(() => pendingWrite.IsEnded, "the first client gets its answer");
        pendingWrite.Result.ShouldNotBeNull().IsSuccess.ShouldBeTrue();
        lesson.Narrate($"Now the first client gets its answer, too. All logs converge.");
        lesson.Converge();
        return lesson.End();
    }

    /// <summary>Elects a leader and writes some entries before the recording.</summary>
    private SimulatedNode Prepare()
    {
        var leader = _cluster.RunUntilLeader();
        foreach (var value in new[] { "one", "two", "three" })
        {
            var put = _cluster.Put(leader, "number", value);
            _cluster.RunUntil(() => put.IsEnded, "the write completes");
        }

        _cluster.RunUntilConverged();
        _cluster.RunUntil(
            () => _cluster.Nodes.All(node => node.CanVote && node.CommitIndex == leader.CommitIndex),
            "all nodes know what is committed");
        return leader;
    }

    private IEnumerable<SimulatedNode> Others(SimulatedNode node) => _cluster.Nodes.Where(other => other != node && other.IsRunning);

    private void SlowDown() => _cluster.Delay(_ => TimeSpan.FromMilliseconds(6));

    private void Narrate(string text) =>
        (_recorder ??= _cluster.Record(RecordingWindow.Default with { Length = RecordingWindow.MaxLength })).Narrate(text);

    private void Run(int milliseconds) => _cluster.RunFor(TimeSpan.FromMilliseconds(milliseconds));

    private void RunUntil(Func<bool> condition, string what) => _cluster.RunUntil(condition, what);

    private SimulatedNode Until(Role role, string text)
    {
        SimulatedNode? Find() => _cluster.Nodes.FirstOrDefault(node => node.IsRunning && node.Role == role);
        RunUntil(() => Find() is not null, $"there is a {role}");
        var found = Find()!;
        Narrate(text.Replace("{0}", found.Name, StringComparison.Ordinal));
        return found;
    }

    private void Write(SimulatedNode node, string text)
    {
        var put = _cluster.Put(node, "colour", "blue");
        Narrate(text);
        RunUntil(() => put.IsEnded, "the write completes");
        put.Result.ShouldNotBeNull().IsSuccess.ShouldBeTrue();
    }

    private void Converge()
    {
        _cluster.RunUntilConverged();
        Run(120);
        _cluster.Nodes.Select(node => string.Join(' ', node.LogTerms)).Distinct().Count().ShouldBe(1);
    }

    private RunRecording End() => _recorder!.End(violation: null);
}
