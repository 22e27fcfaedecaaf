using System.Collections.Concurrent;
using ActorQuorum.StateMachine.Index;

namespace ActorQuorum.StateMachine.Merges;

/// <summary>
/// Carries the results of background work to the thread that edits the index. None of them changes what a read returns. They take effect
/// between two commands, and their files are released once readers can see that.
/// </summary>
internal sealed class IndexChanges
{
    private readonly ConcurrentQueue<(Action<KeyIndex> Edit, Action? Published)> _waiting = new();
    private readonly List<Action> _unpublished = [];

    public bool IsEmpty => _waiting.IsEmpty;

    /// <summary>Any thread can call this.</summary>
    public void Add(Action<KeyIndex> edit, Action? published = null) => _waiting.Enqueue((edit, published));

    /// <summary>Takes over a complete step, and disposes it once it is published.</summary>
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
