namespace ActorQuorum.Platform.Threads;

/// <summary>Runs disk I/O outside the actors, one job at a time.</summary>
internal interface IDiskThread
{
    /// <summary>Runs the three actions in order. An exception stops the node.</summary>
    void Run(Action write, Action flush, Action done);
}
