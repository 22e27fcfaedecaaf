using ActorQuorum.Chaos.Histories;

namespace ActorQuorum.Chaos.Checks;

/// <summary>
/// Checks that each instance of a job finishes its last message before the next instance starts its first, and that tokens only rise.
/// One late message per instance is allowed if a pause interrupted it, because no check can stop work that has already begun.
/// </summary>
internal sealed class WorkCheck
{
    // A message normally takes 50 ms. If it takes this long, a busy machine has paused its thread.
    private const double StalledSeconds = 0.5;

    private readonly ILookup<string, Pause> _pauses;

    public WorkCheck(History history)
    {
        _pauses = history.All<Pause>().ToLookup(pause => pause.Process);
        foreach (var job in history.All<Work>().GroupBy(work => work.Job))
        {
            Work[][] instances = [.. job.GroupBy(work => work.Instance).Select(all => all.ToArray()).OrderBy(all => all[0].Start)];
            foreach (var (messages, next) in instances.Zip(instances.Skip(1)))
            {
                if (messages[0].Process != next[0].Process) HandOvers.Add(next[0]);
                CheckTokens(messages[0], next[0]);
                CheckOverlap(messages, next[0]);
            }
        }
    }

    public List<string> Violations { get; } = [];

    /// <summary>The first message of each instance that took over from another process.</summary>
    public List<Work> HandOvers { get; } = [];

    /// <summary>The late messages that were allowed.</summary>
    public List<Work> Interrupted { get; } = [];

    /// <summary>A singleton can restart within one term, and then keeps its token.</summary>
    private void CheckTokens(Work earlier, Work later)
    {
        if (later.Token < earlier.Token || (later.Token == earlier.Token && later.Token != 0 && later.Process != earlier.Process))
            Violations.Add($"{later.Job} has token {later.Token} on {later.Process} after token {earlier.Token} on {earlier.Process}");
    }

    private void CheckOverlap(Work[] messages, Work successor)
    {
        Work[] late = [.. messages.Where(work => work.Time > successor.Start)];
        if (late.Length == 0) return;
        if (late is [var only] && WasInterrupted(only, messages is [.., var previous, _] ? previous : null, successor))
        {
            Interrupted.Add(only);
            return;
        }

        Violations.Add(
            $"{successor.Job} overlaps: {late[0].Process} finished {late.Length} messages until {late[^1].Time:F3}, "
            + $"but {successor.Process} started at {successor.Start:F3}");
    }

    /// <summary>A pause can begin just before an actor reads the clock, so the first message to finish after it counts.</summary>
    private bool WasInterrupted(Work late, Work? previous, Work successor) =>
        (late.Start < successor.Start && late.Time - late.Start > StalledSeconds)
        || _pauses[late.Process].Any(pause => pause.Start < successor.Start && pause.Time < late.Time && !(previous?.Time > pause.Time));
}
