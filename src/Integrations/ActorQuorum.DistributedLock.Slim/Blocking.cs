namespace ActorQuorum.DistributedLock;

/// <summary>Sync-over-async for the synchronous methods that the DistributedLock library's interfaces require.</summary>
internal static class Blocking
{
    /// <summary>Runs work on the thread pool and waits for it, which avoids a deadlock on the caller's synchronization context.</summary>
    public static T Run<T>(Func<Task<T>> work) => Task.Run(work).GetAwaiter().GetResult();
}
