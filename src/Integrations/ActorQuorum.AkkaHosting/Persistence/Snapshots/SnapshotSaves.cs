using System.Runtime.CompilerServices;
using Akka.Actor;

namespace ActorQuorum.AkkaHosting.Persistence.Snapshots;

/// <summary>
/// Tracks whether the latest snapshot that a persistent actor has requested was saved, so that the journal and the snapshot store can
/// reject a delete that relies on a failed save.
/// </summary>
/// <remarks>
/// This state belongs to the actor's reference instead of its incarnation, because an actor that restarts during a save still receives the
/// <c>SaveSnapshotFailure</c>. Only the snapshot store's actor changes it.
/// </remarks>
internal sealed class SnapshotSaves(IActorRef store)
{
    private static readonly ConditionalWeakTable<IActorRef, SnapshotSaves> s_actors = [];
    private static readonly Task<bool> s_noFailure = Task.FromResult(false);

    /// <summary>Completes when all saves that the store has received have ended, and tells whether the last of them has failed.</summary>
    public Task<bool> HasLatestFailed { get; private set; } = s_noFailure;

    /// <summary>Records which store an actor uses. Every recovery begins with a request to that store.</summary>
    public static void Register(IActorRef actor, IActorRef store) => s_actors.TryAdd(actor, new(store));

    /// <summary>Returns null unless the actor uses an ActorQuorum snapshot store.</summary>
    public static SnapshotSaves? Find(IActorRef? actor) => actor is not null && s_actors.TryGetValue(actor, out var saves) ? saves : null;

    public void Add(Task saving) => HasLatestFailed = HasFailedAsync(HasLatestFailed, saving);

    /// <summary>
    /// Like <see cref="HasLatestFailed"/>, but also waits for the saves in the store's mailbox. The journal needs that, because a delete
    /// can overtake the save that the actor has requested just before it.
    /// </summary>
    public Task<bool> AskHasLatestFailedAsync(CancellationToken cancellationToken)
    {
        var barrier = new MailboxBarrier(this, new(TaskCreationOptions.RunContinuationsAsynchronously));
        store.Tell(barrier, ActorRefs.NoSender);
        return barrier.Result.Task.Unwrap().WaitAsync(cancellationToken);
    }

    private static async Task<bool> HasFailedAsync(Task earlier, Task saving)
    {
        await Task.WhenAll(earlier, saving).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return !saving.IsCompletedSuccessfully;
    }

    /// <summary>A message that the snapshot store completes when it has received all earlier messages.</summary>
    internal sealed record MailboxBarrier(SnapshotSaves Saves, TaskCompletionSource<Task<bool>> Result) : INoSerializationVerificationNeeded
    {
        public void Complete() => Result.SetResult(Saves.HasLatestFailed);
    }
}
