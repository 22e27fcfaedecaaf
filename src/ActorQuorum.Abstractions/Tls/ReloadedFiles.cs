namespace ActorQuorum.Tls;

/// <summary>
/// A value that is loaded from files and reloaded when one of them changes, so that certificates can be renewed without a restart.
/// If the new files are invalid, the previous value is kept.
/// </summary>
internal sealed class ReloadedFiles<T>
    where T : class
{
    private static readonly TimeSpan CheckPeriod = TimeSpan.FromSeconds(1);

    private readonly string[] _paths;
    private readonly Func<T> _read;
    private readonly Action<Exception?> _onReload;
    private readonly TimeProvider _time;
    private FileState[] _states;
    private long _checkedAt;
    private volatile T _value;

    /// <param name="paths">The files to watch.</param>
    /// <param name="read">Reads the value from the files.</param>
    /// <param name="onReload">Called once per change, with null on success or with the exception if the reload failed.</param>
    /// <param name="time">Measures the interval between checks.</param>
    public ReloadedFiles(IEnumerable<string> paths, Func<T> read, Action<Exception?> onReload, TimeProvider time)
    {
        (_paths, _read, _onReload, _time) = ([.. paths], read, onReload, time);

        // Record the file states first, so that the next check detects a change made during the read.
        _states = ReadStates();
        _value = read();
        _checkedAt = time.GetTimestamp();
    }

    /// <summary>The latest valid value. Cheap enough for every new connection: the files are checked at most once per second.</summary>
    public T Current
    {
        get
        {
            var checkedAt = Volatile.Read(ref _checkedAt);
            if (_time.GetElapsedTime(checkedAt) >= CheckPeriod
                && Interlocked.CompareExchange(ref _checkedAt, _time.GetTimestamp(), checkedAt) == checkedAt)
            {
                ReloadIfChanged();
            }

            return _value;
        }
    }

    private void ReloadIfChanged()
    {
        var states = ReadStates();
        if (states.AsSpan().SequenceEqual(_states)) return;
        _states = states;
        try
        {
            _value = _read();
            _onReload(null);
        }
        catch (Exception e) when (CertificateFile.IsUnreadable(e))
        {
            _onReload(e);
        }
    }

    private FileState[] ReadStates() => Array.ConvertAll(_paths, FileState.Read);

    private readonly record struct FileState(DateTime LastWriteTime, long Length)
    {
        public static FileState Read(string path)
        {
            try
            {
                // A named pipe has no length, and opening it would block.
                var file = new FileInfo(path);
                var target = (FileInfo?)file.ResolveLinkTarget(returnFinalTarget: true) ?? file;
                if (target is { Exists: true, Length: 0 }) return default;

                // Open the file in order to follow symbolic links. Kubernetes updates a mounted secret by changing a link's target.
                using var opened = File.OpenHandle(path);
                return new(File.GetLastWriteTimeUtc(opened), RandomAccess.GetLength(opened));
            }
            catch (Exception e) when (e is IOException or UnauthorizedAccessException or NotSupportedException or ArgumentException)
            {
                return default;
            }
        }
    }
}
