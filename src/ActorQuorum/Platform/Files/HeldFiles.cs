namespace ActorQuorum.Platform.Files;

/// <summary>
/// Waits for files that another program has open (docs/internals/storage.md, "Files that other programs hold"). Windows does not let
/// anybody delete, rename or replace such a file.
/// </summary>
internal static class HeldFiles
{
    /// <summary>How long work waits that cannot go on without the file.</summary>
    public static readonly TimeSpan MaxWait = TimeSpan.FromSeconds(60);

    /// <summary>Long enough for a virus scanner or an indexer to look at a new file.</summary>
    public static readonly TimeSpan ShortWait = TimeSpan.FromSeconds(2);

    private static readonly TimeSpan s_firstPause = TimeSpan.FromMilliseconds(1);
    private static readonly TimeSpan s_maxPause = TimeSpan.FromMilliseconds(128);

    /// <summary>Repeats an attempt until it returns true.</summary>
    /// <exception cref="FileHeldException">The time has run out.</exception>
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
