namespace ActorQuorum.TestKit.Cluster.UserCode;

/// <summary>Lets a search follow the calls of all programs, and inject a fault exactly before or after one.</summary>
internal interface IProgramObserver
{
    CallSites Sites { get; }

    /// <summary>Whether calls belong to the test's checks after a period of faults, where reading their stacks would be wasted.</summary>
    bool IsAfterFaults { get; }

    /// <summary>Called before the request is sent. If this kills or pauses the program, the request is dropped or delayed.</summary>
    void OnCalling(string program, CallSite site);

    /// <summary>Called when a call has succeeded or a watch has received changes, before the program sees the result.</summary>
    void OnSucceeded(string program, CallSite site);

    void OnFailed(string program, QuorumError error);

    void OnLockLost(string program);

    /// <summary>Called with the type and the line of an exception that the application has only logged.</summary>
    void OnLoggedError(string description);

    /// <summary>Called when an outage has ended a program. Returns whether the program will be started again.</summary>
    bool TryRestart(string program);
}
