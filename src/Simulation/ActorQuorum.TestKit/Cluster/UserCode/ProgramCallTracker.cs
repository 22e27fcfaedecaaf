using System.Text;
using System.Text.RegularExpressions;
using ActorQuorum.Commands;
using ActorQuorum.Locks;
using ActorQuorum.Scheduling;
using ActorQuorum.Stores;
using ActorQuorum.TestKit.Processes;
using ActorQuorum.TestKit.Timelines;

namespace ActorQuorum.TestKit.Cluster.UserCode;

/// <summary>
/// Tracks the cluster calls and locks of one simulated program (application process). It writes them to the timeline that a failed test
/// prints. If a fault search (a randomized test) is running, it also reports them to the search's <c>Observer</c>, which injects faults
/// around them.
/// </summary>
internal sealed partial class ProgramCallTracker(UserProcess process) : ILockObserver
{
    private readonly List<TimelineEntry> _pendingEntries = [];
    private readonly Dictionary<QuorumLock, TimelineEntry> _held = [];
    private readonly HashSet<string> _lockNames = [];

    /// <summary>Describes the locks that the program holds, and the locks and responses that it is waiting for.</summary>
    public IEnumerable<string> PendingOperations =>
        _pendingEntries.CountBy(entry => entry.Kind == TimelineEntryKind.Call ? $"awaits {entry.Text}" : entry.Text)
        .Select(same => same.Value == 1 ? same.Key : $"{same.Key} ({same.Value} times)");

    public HeldLeases Leases { get; } = new(process);

    /// <summary>The write that the fault search is being told about, before it is sent. Otherwise null.</summary>
    public ReadOnlyMemory<byte>? NextWrite { get; private set; }

    private Simulation Simulation => process.Host.Cluster.Simulation;

    public void Note(string text) => Simulation.Timeline.Note(Simulation.Now, process.Name, text);

    /// <summary>
    /// Sends a read or write with <paramref name="send"/> and records it. Lease keep-alives, lease queries and requests for a lock's own
    /// keys are sent without being recorded.
    /// </summary>
    public Task<CommandResult> Track(ReadOnlyMemory<byte> command, CallKind kind, Func<Task<CommandResult>> send)
    {
        var call = CallText.Parse(command);
        var key = call.WrittenKey ?? call.Key;
        if (call.Kind is CommandKind.LeaseKeepAlive or CommandKind.LeaseTimeToLive or CommandKind.LeaseKeys || IsLockKey(key))
            return send();

        var text = kind == CallKind.SerializableRead ? $"{call.Text} (serializable)" : call.Text;
        if (call.Kind is CommandKind.LeaseGrant or CommandKind.LeaseRevoke) kind = CallKind.Lease;
        if (kind == CallKind.Write) NextWrite = command;
        var site = ReportCall(kind, $"{call.Kind}", Encoding.UTF8.GetString(key.Span), text);
        NextWrite = null;
        if (site is { IsForApplication: true } && call.Lease != 0) Leases.Add(call.Lease);
        return SendWhenAwake(Send);

        Task<CommandResult> Send()
        {
            var response = send();
            var entry = Begin(TimelineEntryKind.Call, text);
            entry.RequestHash = new Bytes(command).GetHashCode();
            WhenCompleted(response, () =>
            {
                var error = response.Exception?.InnerException;
                End(entry, response.IsCompletedSuccessfully ? call.Describe(response.Result) : Describe(error));
                ReportEnd(site, response);
            });
            return response;
        }
    }

    /// <summary>Sends an HTTP request to another program with <paramref name="send"/>, and records it.</summary>
    public Task<HttpResponseMessage> TrackAsync(HttpRequestMessage request, byte[] body, Func<Task<HttpResponseMessage>> send)
    {
        var path = request.RequestUri!.PathAndQuery;
        var text = $"{request.Method} {path}{(body.Length > 0 ? $" {CallText.Quote(body)}" : "")}";
        var site = ReportCall(CallKind.Http, request.Method.Method, path, text);
        return SendWhenAwake(async () =>
        {
            var entry = Begin(TimelineEntryKind.Call, text);
            var sending = send();
            await ((Task)sending).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (sending.IsCompletedSuccessfully)
            {
                var response = await sending.ConfigureAwait(false);
                var content = await response.Content.ReadAsByteArrayAsync().ConfigureAwait(false);
                End(entry, $"{(int)response.StatusCode} {CallText.Quote(content)}");
            }

            End(entry, sending.Exception?.GetBaseException().Message ?? "cancelled");
            ReportEnd(site, sending);

            // The search may just have paused or killed the process.
            return await SendWhenAwake(() => sending).ConfigureAwait(false);
        });
    }

    /// <summary>Called when the program starts a delay.</summary>
    public void OnWaiting()
    {
        if (process.Host.Observer is { IsAfterFaults: false } && process.IsCurrent && Leases.TakeoverTime is not null)
            ReportCall(CallKind.Wait, "Wait", "", "a delay");
    }

    public IAsyncEnumerable<StoreChanges> Track(KeyInterval keys, long fromRevision, Func<IAsyncEnumerable<StoreChanges>> watch)
    {
        if (IsLockKey(keys.Start)) return watch();
        var text = $"watch {CallText.Describe(keys)}";
        var site = ReportCall(CallKind.Watch, "Watch", Encoding.UTF8.GetString(keys.Start.Span), text);
        End(Begin(TimelineEntryKind.Call, $"{text} from {(fromRevision > 0 ? $"revision {fromRevision}" : "now")}"), null);
        return watch().Select(changes =>
        {
            End(Begin(TimelineEntryKind.Call, $"sees {CallText.Describe(changes)}"), result: null);
            ReportEnd(site, Task.CompletedTask);
            return changes;
        });
    }

    /// <summary>Records the start of a wait for a lock. The caller passes the task of the acquisition to the returned action.</summary>
    public Action<Task<QuorumLock?>> OnRequested(string name)
    {
        _lockNames.Add(name);
        var entry = Begin(TimelineEntryKind.Lock, $"waits for the lock '{name}'");
        var site = ReportCall(CallKind.Lock, "Lock", name, $"lock '{name}'");
        return acquiring => WhenCompleted(acquiring, () =>
        {
            var held = acquiring.IsCompletedSuccessfully ? acquiring.Result : null;
            End(entry, held is null ? "not acquired" : $"token {held.FencingToken}");
            if (held is not null)
            {
                Leases.Add(held.LeaseId);
                _held[held] = Begin(TimelineEntryKind.Lock, $"holds the lock '{name}'");
                held.Lost.UnsafeRegister(_ => OnLost(held), null);
            }

            if (held is not null || acquiring.IsFaulted) ReportEnd(site, acquiring);
        });
    }

    public void OnReleased(QuorumLock held) => End(held, "released");

    public void OnEnded()
    {
        foreach (var entry in _pendingEntries.ToList()) End(entry, "the process has ended");
    }

    private static string Describe(Exception? error) =>
        error is QuorumException known ? $"fails with {known.Error}" : error?.GetType().Name ?? "cancelled";

    private static void WhenCompleted(Task task, Action ended) =>
        _ = task.ContinueWith(_ => ended(), default, TaskContinuationOptions.ExecuteSynchronously, TaskScheduler.Default);

    /// <summary>
    /// Matches the key of a lock's waiter: the lock's name (group 1), a slash, and optionally a hexadecimal lease ID with a suffix.
    /// The watch on a whole queue starts at the key NAME/-.
    /// </summary>
    [GeneratedRegex(@"^(.*)/(-|[0-9a-f]{8,}(-[^/]*)?)?\z")]
    private static partial Regex LockKey();

    [GeneratedRegex("[A-Za-z]{1,32}")]
    private static partial Regex FirstWord();

    /// <summary>
    /// A fault injected just before a call may have paused or killed the process. The call then continues when the process resumes, or
    /// never if it was killed.
    /// </summary>
    private Task<T> SendWhenAwake<T>(Func<Task<T>> send)
    {
        return process.Process.IsStopped || process.Process.IsPaused ? SendAfterPauseAsync() : send();

        async Task<T> SendAfterPauseAsync()
        {
            await Task.CompletedTask.AnyContext(ConfigureAwaitOptions.ForceYielding);
            return await send().AnyContext();
        }
    }

    private bool IsLockKey(ReadOnlyMemory<byte> key) =>
        _lockNames.Count > 0 && _lockNames.Contains(LockKey().Match(Encoding.UTF8.GetString(key.Span)).Groups[1].Value);

    private TimelineEntry Begin(TimelineEntryKind kind, string text)
    {
        // A program that still makes calls after its main function has returned is a long-running service.
        process.IsService |= process.IsCompleted;
        _pendingEntries.Add(Simulation.Timeline.Begin(Simulation.Now, kind, process.Name, text));
        Simulation.Trace.Writer?.WriteLine(TimelineText.Format(Simulation.Now, $"{process.Name}: {text}"));
        return _pendingEntries[^1];
    }

    private void End(QuorumLock held, string result)
    {
        if (_held.Remove(held, out var entry)) End(entry, result);
    }

    private void End(TimelineEntry entry, string? result)
    {
        if (!_pendingEntries.Remove(entry)) return;
        Simulation.Timeline.End(Simulation.Now, entry, result);
        if (result is null) return;
        Simulation.Trace.Writer?.WriteLine(TimelineText.Format(Simulation.Now, $"{process.Name}: … {entry.Summary}"));
    }

    private void OnLost(QuorumLock held)
    {
        if (!_held.ContainsKey(held)) return;
        End(held, "lost");
        process.Host.Observer?.OnLockLost();
    }

    /// <summary>Reports an upcoming call to the fault search and returns the call's site, or null if no fault can target it.</summary>
    private CallSite? ReportCall(CallKind kind, string operation, string key, string text)
    {
        if (process.Host.Observer is not { } observer || process.Process.IsStopped) return null;
        process.IsService |= process.IsCompleted;

        // Look for changes to static fields, which all simulated processes share.
        process.Host.Statics?.Sample();

        // Calls after a period of faults need no site, because no fault targets them. Watches and waits for a lock are the exception,
        // because they can last into the test's next period of faults.
        if (observer.IsAfterFaults && kind is not (CallKind.Watch or CallKind.Lock)) return null;
        var site = observer.Sites.Find(kind, operation, FirstWord().Match(key).Value, text);
        if (site is not null) observer.OnCall(process.Name, site, hasSucceeded: false);
        return site;
    }

    private void ReportEnd(CallSite? site, Task call)
    {
        if (site is null || process.Process.IsStopped) return;
        if (call.IsCompletedSuccessfully) process.Host.Observer!.OnCall(process.Name, site, hasSucceeded: true);
        else if (call.Exception?.InnerException is QuorumException failure) process.Host.Observer!.OnFailed(failure.Error);
    }
}
