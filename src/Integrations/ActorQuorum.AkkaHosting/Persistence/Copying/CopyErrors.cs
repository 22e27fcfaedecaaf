namespace ActorQuorum.AkkaHosting.Persistence.Copying;

/// <summary>
/// Turns the errors of persistence plugins during a <see cref="JournalCopy"/> into errors that identify the failing event or snapshot, so
/// that the user can repair or skip it.
/// </summary>
internal static class CopyErrors
{
    /// <summary>
    /// Whether an error may be caused by a single item that still has to be identified. ActorQuorum's own errors already name the item.
    /// </summary>
    public static bool MayBeCausedByOneItem(Exception error) =>
        error is not (OperationCanceledException or TimeoutException or QuorumException or UnreadableEventException);

    public static async Task AddContextAsync(Task work, string action)
    {
        try
        {
            await work.ConfigureAwait(false);
        }
        catch (QuorumException e)
        {
            var remedy = e.Error == QuorumError.TooLarge ? " Raise the nodes' limits.request-size, or add it to Skip." : "";
            throw new QuorumException(e.Error, $"Cannot {action}: {e.Message.TrimEnd('.')}.{remedy}", e);
        }
        catch (TimeoutException e)
        {
            throw new TimeoutException($"Cannot {action}: {e.Message}", e);
        }
        catch (Exception e) when (e is not OperationCanceledException)
        {
            throw new IOException($"Cannot {action}: {e.Message}", e);
        }
    }

    /// <summary>
    /// Returns the error for a failed read from <paramref name="first"/> up to <paramref name="to"/>. It names the unreadable item if
    /// shorter reads can identify that item.
    /// </summary>
    public static async Task<Exception> DiagnoseAsync(Exception cause, string plugin, JournalItem first, long to, Func<long, Task> read)
    {
        if (await FindFailingAsync(first.SequenceNr, to, read).ConfigureAwait(false) is not { } number)
            return new IOException($"Cannot read '{first.PersistenceId}' from {plugin}: {cause.Message}", cause);
        var item = first with { SequenceNr = number };
        return new InvalidDataException($"Cannot read {item} from {plugin}. Repair it, or add it to Skip. {cause.Message}", cause);
    }

    public static QuorumException TooLarge(QuorumException cause, string plugin, JournalItem item) => new(
        QuorumError.TooLarge,
        $"Cannot write {item}. {cause.Message.Split(". ")[0].TrimEnd('.')}. "
        + $"Raise {plugin}.max-write-size, up to the nodes' limits.request-size, or add it to Skip.",
        cause);

    /// <summary>
    /// Uses binary search to find the lowest sequence number at which a read fails. Returns null if even an empty read fails, or if the
    /// failure cannot be reproduced.
    /// </summary>
    /// <param name="from">The lowest sequence number to consider.</param>
    /// <param name="to">The upper bound of a read that has failed.</param>
    /// <param name="read">Reads from <paramref name="from"/> up to the given sequence number.</param>
    private static async Task<long?> FindFailingAsync(long from, long to, Func<long, Task> read)
    {
        if (to < from || await FailsAsync(from - 1).ConfigureAwait(false)) return null;
        while (from < to)
        {
            var middle = from + ((to - from) / 2);
            if (await FailsAsync(middle).ConfigureAwait(false)) to = middle;
            else from = middle + 1;
        }

        // Confirm the result, because the original failure may have been transient.
        return await FailsAsync(to).ConfigureAwait(false) ? to : null;

        async Task<bool> FailsAsync(long last)
        {
            var reading = read(last);
            await reading.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            return reading.Exception is not null;
        }
    }
}
