namespace ActorQuorum.Tls;

/// <summary>
/// A value that is loaded from files and reloaded when one of them changes, so that certificates can be renewed without a restart.
/// If the new files are invalid, the previous value is kept.
/// </summary>
internal sealed class ReloadedFiles<T>
    where T : class
{
    private static readonly TimeSpan CheckPeriod = TimeSpan.FromSeconds(1);

    private readonly Lock _gate = new();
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
            if (IsCheckDue) ReloadIfChanged();
            return _value;
        }
    }

    private bool IsCheckDue => _time.GetElapsedTime(Volatile.Read(ref _checkedAt)) >= CheckPeriod;

    /// <summary>Other callers wait for the check. The old value can be hours old, and could admit a certificate that is revoked.</summary>
    private void ReloadIfChanged()
    {
        lock (_gate)
        {
            if (!IsCheckDue) return;
            var states = ReadStates();
            var hasChanged = !states.AsSpan().SequenceEqual(_states);
            _states = states;
            var failure = hasChanged ? TryReload() : null;
            Volatile.Write(ref _checkedAt, _time.GetTimestamp());
            if (hasChanged) _onReload(failure);
        }
    }

    private Exception? TryReload()
    {
        try
        {
            _value = _read();
            return null;
        }
        catch (Exception e) when (CertificateFile.IsUnreadable(e))
        {
            return e;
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
