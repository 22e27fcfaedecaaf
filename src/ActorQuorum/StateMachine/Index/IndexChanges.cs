using System.Collections.Concurrent;

namespace ActorQuorum.StateMachine.Index;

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

    /// <summary>Takes over a complete merge.</summary>
    public void Add(RunMerge merge) => Add(index => index.Replace(merge.Inputs, merge.Result!), merge.Dispose);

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
