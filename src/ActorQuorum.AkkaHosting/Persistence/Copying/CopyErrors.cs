namespace ActorQuorum.AkkaHosting.Persistence.Copying;

/// <summary>Makes each error of a plugin name its event or snapshot.</summary>
internal static class CopyErrors
{
    /// <summary>The quorum's errors about one item name it already.</summary>
    public static bool CanBeOfOneItem(Exception error) =>
        error is not (OperationCanceledException or TimeoutException or QuorumException or UnreadableEventException);

    public static async Task NameAsync(Task work, string action)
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

    /// <summary>Returns a number at which reads begin to fail, or null if they fail even without any item.</summary>
    /// <param name="from">The lowest number.</param>
    /// <param name="to">A number up to which a read has failed.</param>
    /// <param name="read">Reads up to a number.</param>
    public static async Task<long?> FindFailingAsync(long from, long to, Func<long, Task> read)
    {
        if (to < from || await FailsAsync(from - 1).ConfigureAwait(false)) return null;
        while (from < to)
        {
            var middle = from + ((to - from) / 2);
            if (await FailsAsync(middle).ConfigureAwait(false)) to = middle;
            else from = middle + 1;
        }

        // The first failure may not have been lasting.
        return await FailsAsync(to).ConfigureAwait(false) ? to : null;

        async Task<bool> FailsAsync(long last)
        {
            var reading = read(last);
            await reading.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            return reading.Exception is not null;
        }
    }

    public static Exception Unreadable(Exception cause, string plugin, JournalItem? item, string persistenceId) => item is null
        ? new IOException($"Cannot read '{persistenceId}' from {plugin}: {cause.Message}", cause)
        : new InvalidDataException($"Cannot read {item} from {plugin}. Repair it, or add it to Skip. {cause.Message}", cause);

    public static QuorumException TooLarge(QuorumException cause, string plugin, JournalItem item) => new(
        QuorumError.TooLarge,
        $"Cannot write {item}. {cause.Message.Split(". ")[0].TrimEnd('.')}. "
        + $"Raise {plugin}.max-write-size, up to the nodes' limits.request-size, or add it to Skip.",
        cause);
}
