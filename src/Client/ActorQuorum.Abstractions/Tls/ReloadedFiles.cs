namespace ActorQuorum.Tls;

/// <summary>
/// A value that is loaded from files and reloaded when one of them changes, so that certificates can be renewed without a restart.
/// If the new files are invalid, the previous value is kept. A separate thread reads them, because their disk can hang.
/// </summary>
/// <param name="paths">The files to watch.</param>
/// <param name="read">Reads the value from the files, for the first time in the constructor.</param>
/// <param name="onReload">Called once per change, with null on success or with the exception if the reload failed.</param>
/// <param name="time">Measures the interval between checks.</param>
internal sealed class ReloadedFiles<T>(string[] paths, Func<T> read, Action<Exception?> onReload, TimeProvider time)
    where T : class
{
    private static readonly TimeSpan CheckPeriod = TimeSpan.FromSeconds(1);

    /// <summary>Callers wait for a running check until this long after it started, and then use the previous value.</summary>
    private static readonly TimeSpan s_maxWait = TimeSpan.FromSeconds(1);

    /// <summary>A check that takes longer counts as failed.</summary>
    private static readonly TimeSpan s_hangTime = TimeSpan.FromSeconds(4);

    private readonly Lock _gate = new();
    private Task _check = Task.CompletedTask;
    private volatile string? _failure;

    // Record the file states first, so that the next check detects a change made during the read.
    private FileState[] _states = Array.ConvertAll(paths, FileState.Read);
    private volatile T _value = read();
    private long _checkedAt = time.GetTimestamp();

    /// <summary>Runs the checks. By default, each gets a new thread.</summary>
    public TaskScheduler Threads { get; init; } = TaskScheduler.Default;

    /// <summary>The latest valid value, without checking the files.</summary>
    public T Loaded => _value;

    /// <summary>The latest valid value, after blocking on <see cref="RefreshAsync"/>.</summary>
    public T Current
    {
        get
        {
            RefreshAsync().GetAwaiter().GetResult();
            return _value;
        }
    }

    /// <summary>Why the files cannot be loaded now, or null.</summary>
    public string? Failure
    {
        get
        {
            lock (_gate)
            {
                var isHung = !_check.IsCompleted && time.GetElapsedTime(_checkedAt) > s_hangTime;
                return isHung ? $"The disk of \"{paths[0]}\" is not responding." : _failure;
            }
        }
    }

    /// <summary>
    /// Checks the files for changes, at most once per second. Every caller waits for a running check, because the previous value may lack a
    /// newly revoked certificate.
    /// </summary>
    public async Task RefreshAsync()
    {
        Task check;
        TimeSpan wait;
        lock (_gate)
        {
            if (_check.IsCompleted && time.GetElapsedTime(_checkedAt) >= CheckPeriod)
            {
                _checkedAt = time.GetTimestamp();
                const TaskCreationOptions Options = TaskCreationOptions.LongRunning | TaskCreationOptions.HideScheduler;
                _check = Task.Factory.StartNew(ReloadIfChanged, CancellationToken.None, Options, Threads);
            }

            check = _check;
            wait = s_maxWait - time.GetElapsedTime(_checkedAt);
        }

        if (wait > TimeSpan.Zero) await check.WaitAsync(wait, time).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    /// <summary>
    /// Reloads the value if a file has changed. A failed reload is retried at each check, because its cause can be temporary.
    /// </summary>
    private void ReloadIfChanged()
    {
        var states = Array.ConvertAll(paths, FileState.Read);
        var hasChanged = !states.AsSpan().SequenceEqual(_states);
        if (!hasChanged && _failure is null) return;
        _states = states;
        var failure = TryReload();
        _failure = failure?.Message;
        if (hasChanged || failure is null) onReload(failure);
    }

    private Exception? TryReload()
    {
        try
        {
            _value = read();
            return null;
        }
        catch (Exception e) when (CertificateFile.IsUnreadable(e))
        {
            return e;
        }
    }

    private readonly record struct FileState(DateTime LastWriteTime, long Length)
    {
        public static FileState Read(string path)
        {
            try
            {
                // Do not open a file of length zero, because it may be a named pipe, and opening a pipe would block.
                var file = new FileInfo(path);
                var target = (FileInfo?)file.ResolveLinkTarget(returnFinalTarget: true) ?? file;
                if (target is { Exists: true, Length: 0 }) return default;

                // Open the file in order to follow symbolic links. Kubernetes updates a mounted secret by changing a link's target.
                using var opened = File.OpenHandle(path);
                return new(File.GetLastWriteTimeUtc(opened), RandomAccess.GetLength(opened));
            }
            catch (Exception e) when (CertificateFile.IsUnreadable(e))
            {
                return default;
            }
        }
    }
}
