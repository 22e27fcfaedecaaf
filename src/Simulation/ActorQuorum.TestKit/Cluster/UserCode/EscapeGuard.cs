using ActorQuorum.TestKit.Runtime;

namespace ActorQuorum.TestKit.Cluster.UserCode;

/// <summary>
/// Classifies <i>escapes</i> and builds their error messages. An escape is application code that uses something the deterministic simulator
/// cannot control: a real timer, a new thread, a blocking wait or a socket. Each message says where it happened and what to write instead.
/// </summary>
internal static class EscapeGuard
{
    /// <summary>
    /// Libraries whose real timers are tolerated, because they only guard the library's own work with a timeout of many seconds and cannot
    /// be given another clock.
    /// </summary>
    private static readonly string[] s_watchdogs =
    [
        "Akka.Util.Internal.AtomicState", "Akka.Persistence.PersistenceExtension", "Microsoft.Extensions.Hosting.Internal.Host",
    ];

    /// <summary>
    /// Whether the code is starting an Akka.Streams materializer, which sends a request to its own actor and blocks until the reply
    /// arrives.
    /// </summary>
    public static bool IsStartOfStream(UserSite site) => site.GoesThrough("Akka.Streams.Implementation.ActorMaterializerImpl");

    /// <summary>
    /// Whether a real timer belongs to a library that only uses it as a long internal timeout, so that it is not reported.
    /// </summary>
    public static bool IsWatchdog(UserSite site) =>
        IsStartOfStream(site) || site.GoesThrough("Microsoft.Extensions.Http.DefaultHttpClientFactory")
        || s_watchdogs.Any(library => site.Caller.StartsWith(library, StringComparison.Ordinal));

    /// <summary>Whether a timer enforces <see cref="HttpClient.Timeout"/>. Methods like <c>GetFromJsonAsync</c> add their own.</summary>
    public static bool IsHttpClient(UserSite site) => site.Caller.StartsWith("System.Net.Http.HttpClient", StringComparison.Ordinal)
        || site.Caller.StartsWith("System.Net.Http.Json.HttpClientJsonExtensions", StringComparison.Ordinal);

    public static string Explain(EscapeKind kind, UserSite site) => kind switch
    {
        _ when site.GoesThrough("Kestrel") =>
            $"starts Kestrel {site}, which the simulator cannot run. Test the services without the server.",
        _ when site.GoesThrough("ActorQuorum.QuorumNode") =>
            $"starts a real node {site}. Let your classes take a QuorumStore, and pass program.Store instead of node.Store.",
        _ when site.GoesThrough("HashedWheelTimerScheduler") || site.GoesThrough("Akka.Event.LoggingBus") =>
            $"starts an actor system with real threads {site}. Use program.CreateActorSystem, or StartHost for Akka.Hosting.",
        EscapeKind.Timer when IsHttpClient(site) =>
            $"sends a request {site} with HttpClient.Timeout, which is a real timer. Set that property to Timeout.InfiniteTimeSpan, or "
            + "configure the timeout with AddHttpClient in a host of StartHost, where it uses virtual time.",
        EscapeKind.Timer when site.GoesThrough("Polly.Utils") || site.GoesThrough("Polly.Timeout.TimeoutResilienceStrategy") =>
            $"runs a Polly pipeline on the real clock {site}. Create it with new ResiliencePipelineBuilder {{ TimeProvider = time }}, "
            + "where time is program.Time or the host's TimeProvider, or register it with AddResiliencePipeline.",
        EscapeKind.Timer when site.GoesThrough("Polly.") =>
            $"runs a policy of Polly's v7 API {site}, which only uses the real clock. Replace the policy with "
            + "new ResiliencePipelineBuilder { TimeProvider = time }, or AddPolicyHandler with AddResilienceHandler.",
        EscapeKind.Timer when site.GoesThrough("HealthCheckPublisher") =>
            "has an IHealthCheckPublisher, which .NET runs on a real timer. Leave it out, and call HealthCheckService in the test.",
        EscapeKind.Timer when site.GoesThrough("GracefulStop") || site.GoesThrough("Akka.Actor.ActorSelection") =>
            $"starts Akka's real timer {site}. Use Stop and WatchAsync instead of GracefulStop. "
            + "Instead of ResolveOne, use Ask with an Identify message and a cancellation token.",
        EscapeKind.Timer when site.GoesThrough("Akka.Actor.Futures") =>
            $"gives Ask a timeout {site}, which is a real timer. Pass the token of a new CancellationTokenSource(timeout, time) instead, "
            + "where time is program.Time or the host's TimeProvider. Leave akka.actor.ask-timeout unset, and avoid routers that use Ask.",
        EscapeKind.Timer =>
            $"starts a real timer {site}, which does not fire in virtual time. Pass program.Time or the host's TimeProvider to "
            + "Task.Delay, WaitAsync, PeriodicTimer and new CancellationTokenSource. For other calls, pass the token of that source.",
        EscapeKind.NewThread => $"starts another thread {site}, which the seed cannot control. Use Task.Run without LongRunning.",
        EscapeKind.BlockingWait => $"blocks its thread {site}, which stops the whole simulation. Use await.",
        _ => $"opens a socket {site}. Real I/O cannot be replayed: replace it with an in-memory fake.",
    };
}
