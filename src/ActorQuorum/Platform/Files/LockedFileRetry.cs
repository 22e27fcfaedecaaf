namespace ActorQuorum.Platform.Files;

/// <summary>
/// Retries a file operation with exponential backoff while another program, such as a virus scanner, has the file open. Windows does not
/// allow such a file to be deleted, renamed or replaced. See docs/internals/storage.md, "Files locked by other processes".
/// </summary>
internal static class LockedFileRetry
{
    /// <summary>The timeout for work that cannot continue without the file.</summary>
    public static readonly TimeSpan MaxWait = TimeSpan.FromSeconds(60);

    /// <summary>Long enough for a virus scanner or an indexer to finish with a new file.</summary>
    public static readonly TimeSpan ShortWait = TimeSpan.FromSeconds(2);

    private static readonly TimeSpan s_firstPause = TimeSpan.FromMilliseconds(1);
    private static readonly TimeSpan s_maxPause = TimeSpan.FromMilliseconds(128);

    /// <summary>Retries <paramref name="attempt"/> until it returns true.</summary>
    /// <exception cref="FileHeldException">The timeout has passed.</exception>
    public static void Wait(string path, Func<bool> attempt, Action<TimeSpan> pause, TimeSpan? limit = null)
    {
        var (waited, next) = (TimeSpan.Zero, s_firstPause);
        while (!attempt())
        {
            if (waited >= (limit ?? MaxWait)) throw new FileHeldException(path);
            pause(next);
            waited += next;
            if (next < s_maxPause) next *= 2;
        }
    }
}

/// <summary>Thrown when another program does not release a file in time.</summary>
internal sealed class FileHeldException(string path) : IOException(
    $"Another program keeps {path} open, or the file is read-only. "
    + "Close that program, or exclude the folder from backups and virus scans.");
