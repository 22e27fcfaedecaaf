using System.Text;
using System.Text.RegularExpressions;
using ActorQuorum.Commands;
using ActorQuorum.Locks;
using ActorQuorum.Stores;
using ActorQuorum.TestKit.Processes;
using ActorQuorum.TestKit.Timelines;

namespace ActorQuorum.TestKit.Cluster.UserCode;

/// <summary>Writes the calls and locks of one program to the timeline, and offers them to a search as targets.</summary>
internal sealed partial class ProgramStory(UserProcess process) : ILockObserver
{
    private readonly List<TimelineEntry> _open = [];
    private readonly Dictionary<QuorumLock, TimelineEntry> _held = [];
    private readonly HashSet<string> _lockNames = [];

    /// <summary>The locks that the program holds, and the locks and answers that it waits for.</summary>
    public IEnumerable<string> Open => _open.Select(entry => entry.Kind == StoryKind.Call ? $"awaits {entry.Text}" : entry.Text);

    private Simulation Simulation => process.Host.Cluster.Simulation;

    public void Note(string text) => Simulation.Timeline.Note(Simulation.Now, StoryKind.Note, process.Name, text);

    public Task<CommandResult> Follow(ReadOnlyMemory<byte> command, Task<CommandResult> answer, bool mayBeStale = false)
    {
        WriteEnvelope.Open(command, out var inner);
        var call = CallText.Read(inner);
        if (call.Kind is CommandKind.LeaseKeepAlive or CommandKind.LeaseTimeToLive or CommandKind.LeaseKeys || IsOfLock(call.Key))
            return answer;

        var entry = Begin(StoryKind.Call, mayBeStale ? $"{call.Text} (serializable)" : call.Text);
        entry.Data = new Bytes(command).GetHashCode();

        // Keys that differ only after their first word count as one subject, so a long setup does not use up the first calls.
        var action = $"{call.Kind}{FirstWord().Match(Encoding.UTF8.GetString(call.Key.Span)).Value}";
        Offer(action, isAnswer: false);
        When(answer, () =>
        {
            End(entry, answer.IsCompletedSuccessfully ? call.Describe(answer.Result) : Describe(answer.Exception?.InnerException));
            Offer(action, isAnswer: true);
        });
        return answer;
    }

    public IAsyncEnumerable<StoreChanges> Follow(KeyInterval keys, long fromRevision, IAsyncEnumerable<StoreChanges> watch)
    {
        if (IsOfLock(keys.Start)) return watch;
        End(Begin(StoryKind.Call, $"watch {CallText.Describe(keys)} from {(fromRevision > 0 ? $"revision {fromRevision}" : "now")}"), null);
        Offer("Watch", isAnswer: false);
        return watch.Select(changes =>
        {
            End(Begin(StoryKind.Call, $"sees {CallText.Describe(changes)}"), result: null);
            Offer("Watch", isAnswer: true);
            return changes;
        });
    }

    public Action<Task<QuorumLock?>> OnRequested(string name)
    {
        _lockNames.Add(name);
        var entry = Begin(StoryKind.Lock, $"waits for the lock '{name}'");
        Offer("Lock", isAnswer: false);
        return acquiring => When(acquiring, () =>
        {
            var held = acquiring.IsCompletedSuccessfully ? acquiring.Result : null;
            End(entry, held is null ? "not acquired" : $"token {held.FencingToken}");
            if (held is null) return;
            _held[held] = Begin(StoryKind.Lock, $"holds the lock '{name}'");
            held.Lost.UnsafeRegister(_ => End(held, "lost"), null);
            Offer("Lock", isAnswer: true);
        });
    }

    public void OnReleased(QuorumLock held) => End(held, "released");

    public void OnEnded()
    {
        foreach (var entry in _open.ToList()) End(entry, "the process has ended");
    }

    private static string Describe(Exception? error) =>
        error is QuorumException known ? $"fails with {known.Error}" : error?.GetType().Name ?? "cancelled";

    private static void When(Task task, Action ended) =>
        _ = task.ContinueWith(_ => ended(), default, TaskContinuationOptions.ExecuteSynchronously, TaskScheduler.Default);

    [GeneratedRegex(@"^(.*)/([0-9a-f]{8,}(-[^/]*)?)?\z")]
    private static partial Regex LockKey();

    [GeneratedRegex("[A-Za-z]{1,32}")]
    private static partial Regex FirstWord();

    private bool IsOfLock(ReadOnlyMemory<byte> key) =>
        _lockNames.Count > 0 && _lockNames.Contains(LockKey().Match(Encoding.UTF8.GetString(key.Span)).Groups[1].Value);

    private TimelineEntry Begin(StoryKind kind, string text)
    {
        process.IsService |= process.IsCompleted;
        _open.Add(Simulation.Timeline.Begin(Simulation.Now, kind, process.Name, text));
        Simulation.Trace.Writer?.WriteLine(TimelineText.Format(Simulation.Now, $"{process.Name}: {text}"));
        return _open[^1];
    }

    private void End(QuorumLock held, string result)
    {
        if (_held.Remove(held, out var entry)) End(entry, result);
    }

    private void End(TimelineEntry entry, string? result)
    {
        _open.Remove(entry);
        Simulation.Timeline.End(Simulation.Now, entry, result);
        if (result is null) return;
        Simulation.Trace.Writer?.WriteLine(TimelineText.Format(Simulation.Now, $"{process.Name}: … {entry.Summary}"));
    }

    private void Offer(string action, bool isAnswer) => process.Host.Reached?.Invoke(new(process.Name, action, isAnswer));
}
