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
    private static readonly string[] s_watchdogs = ["Akka.Util.Internal.AtomicState", "Akka.Persistence.PersistenceExtension"];

    private static readonly string[] s_clockReaders =
    [
        "Akka.Streams.", "HashedWheelTimerScheduler", "Akka.Event.LoggingBus", "Grpc.Net.Client.", "System.Threading.RateLimiting.",
        "Kestrel",
    ];

    /// <summary>
    /// Whether the code is starting an Akka.Streams materializer, which sends a request to its own actor and blocks until the reply
    /// arrives.
    /// </summary>
    public static bool IsStartOfStream(UserSite site) => site.GoesThrough("Akka.Streams.Implementation.ActorMaterializerImpl");

    /// <summary>Whether the code is in an actor system's <c>Dispose</c>, which blocks until the system has terminated.</summary>
    public static bool IsDisposalOfActorSystem(UserSite site) => site.Caller == "Akka.Actor.ActorSystem";

    /// <summary>
    /// Whether a real timer belongs to a library that only uses it as a long internal timeout, so that it is not reported.
    /// </summary>
    public static bool IsWatchdog(UserSite site) =>
        IsStartOfStream(site) || site.GoesThrough("Microsoft.Extensions.Http.DefaultHttpClientFactory")
        || s_watchdogs.Any(library => site.Caller.StartsWith(library, StringComparison.Ordinal));

    /// <summary>
    /// Whether a real timer can fire in virtual time. That is wrong for the libraries that check the real clock when their timer fires.
    /// </summary>
    public static bool CanCapture(UserSite site) => !s_clockReaders.Any(site.GoesThrough);

    public static string Explain(EscapeKind kind, UserSite site) => kind switch
    {
        _ when site.GoesThrough("Kestrel") =>
            $"starts Kestrel {site}, which the simulator cannot run. Start a web application with StartApplication. "
            + "Instead of EtcdServer.StartAsync, use AddActorQuorumServer.",
        _ when site.GoesThrough("HashedWheelTimerScheduler") || site.GoesThrough("Akka.Event.LoggingBus") =>
            $"starts an actor system with real threads {site}. Use program.CreateActorSystem, or StartHost for Akka.Hosting.",
        EscapeKind.Timer when site.GoesThrough("System.Threading.RateLimiting.") =>
            $"uses a rate limiter {site}, which reads the real clock. Switch rate limiting off in the test.",
        EscapeKind.Timer =>
            $"uses {site.Caller} {site}, which reads the real clock. Instead, pass the token of a CancellationTokenSource as the timeout, "
            + "or use Source.Tick or an actor's timer.",
        EscapeKind.NewThread => $"starts another thread {site}, which the seed cannot control. Use Task.Run without LongRunning.",
        EscapeKind.BlockingWait => $"blocks its thread {site}, which stops the whole simulation. Use await.",
        _ => $"opens a socket {site}. Real I/O cannot be replayed: replace it with an in-memory fake.",
    };
}
