using System.Collections.Concurrent;

namespace ActorQuorum.StateMachine.Lsm.Merges;

/// <summary>
/// A queue that passes the results of background flushes, merges and repairs to the thread that edits the <see cref="KeyIndex"/>. None of
/// these edits changes what a read returns. They are applied between two commands, and their callbacks run once the edited index has been
/// published to readers.
/// </summary>
internal sealed class IndexEditQueue
{
    private readonly ConcurrentQueue<(Action<KeyIndex> Edit, Action? Published)> _waiting = new();
    private readonly List<Action> _unpublished = [];

    public bool IsEmpty => _waiting.IsEmpty;

    /// <summary>Queues an edit, with an optional callback for when it has been published. Any thread can call this.</summary>
    public void Add(Action<KeyIndex> edit, Action? published = null) => _waiting.Enqueue((edit, published));

    /// <summary>Queues the result of a completed merge step, and disposes the step once that result is published.</summary>
    public void Add(MergeStep step, Action? published = null) =>
        Add(index => index.Replace(step.Inputs, step.Outputs!.Value), step.Dispose + published);

    public void ApplyTo(KeyIndex index)
    {
        while (_waiting.TryDequeue(out var change))
        {
            change.Edit(index);
            if (change.Published is { } published) _unpublished.Add(published);
        }
    }

    public void OnPublished()
    {
        foreach (var published in _unpublished) published();
        _unpublished.Clear();
    }
}
