namespace ActorQuorum.TestKit.Cluster.UserCode;

/// <summary>
/// Receives the cluster calls of all simulated programs (application processes). A fault search, the TestKit's randomized test, implements
/// it to inject a fault immediately before or after a chosen call.
/// </summary>
internal interface IProgramObserver
{
    CallSiteRegistry Sites { get; }

    /// <summary>
    /// Whether a period of faults has ended, so that calls come from the test's checks. No fault targets those calls, so the caller can
    /// skip the slow lookup of their call site.
    /// </summary>
    bool IsAfterFaults { get; }

    /// <summary>
    /// Called before a request is sent, so that killing or pausing the program drops or delays the request. Called again with
    /// <paramref name="hasSucceeded"/> when the call has succeeded or a watch has received changes, before the program sees the result.
    /// </summary>
    void OnCall(string name, CallSite site, bool hasSucceeded);

    void OnFailed(QuorumError error);

    void OnLockLost();

    /// <summary>Called with the type and source line of an exception that the application caught and logged.</summary>
    void OnLoggedError(string description);

    /// <summary>
    /// Called when a program has exited with an exception that a cluster outage caused. Returns whether the program will be restarted.
    /// </summary>
    bool TryRestart(string program);
}
