using System.Diagnostics.CodeAnalysis;
using System.Text.RegularExpressions;
using ActorQuorum.TestKit.Cluster.Calls;
using ActorQuorum.TestKit.Cluster.UserCode;
using ActorQuorum.TestKit.Processes;
using Akka.Actor.Internal;

namespace ActorQuorum.TestKit.Cluster;

/// <summary>
/// A simulated application process that runs your code with a client of a <see cref="SimulatedCluster"/>. Create it with the cluster's
/// <c>StartProgram</c>. The test can then isolate, pause, crash and restart it through the cluster.
/// </summary>
public sealed partial class SimulatedProgram
{
    private const int MaxDescribedOperations = 10;

    private readonly UserHost _host;
    private readonly Func<ProgramContext, Task>? _main;
    private UserProcess _process;
    private ProgramContext _context;

    internal SimulatedProgram(UserHost host, string name, Func<ProgramContext, Task>? main)
    {
        ArgumentNullException.ThrowIfNull(name);
        if (!ValidName().IsMatch(name))
            throw new ArgumentException($"'{name}' is not a valid program name: use up to 64 letters, digits and dashes", nameof(name));
        _host = host;
        _main = main;

        // Check the code's assembly for static state, which all simulated processes would share.
        if (main is not null) host.Statics?.Include(main);
        Name = name;
        Link = new(host.Cluster.Simulation, host.Random);
        Start();
    }

    /// <summary>The program's name.</summary>
    public string Name { get; }

    /// <summary>Whether the process is alive. It stays alive after its main function has returned.</summary>
    public bool IsRunning => !Process.IsStopped;

    /// <summary>Whether the main function has returned since the last start.</summary>
    public bool IsCompleted => _process.IsCompleted;

    internal bool HasRestarted { get; private set; }

    internal ClientLink Link { get; }

    internal SimulatedProcess Process => _process.Process;

    /// <summary>The program's current process, which each restart replaces. <see cref="Process"/> is its scheduler and clock.</summary>
    internal UserProcess Current => _process;

    /// <summary>Runs async code in this process, and advances virtual time until the code completes.</summary>
    /// <typeparam name="T">The type of the result.</typeparam>
    /// <param name="work">The code. If it throws, the exception is rethrown to the caller.</param>
    /// <param name="withinSeconds">The timeout in virtual seconds.</param>
    /// <returns>The result.</returns>
    /// <exception cref="TimeoutException">The code did not complete in time.</exception>
    public T Run<T>(Func<ProgramContext, Task<T>> work, double withinSeconds = 60) =>
        RunUntilCompleted(work, withinSeconds).GetAwaiter().GetResult();

    /// <summary>Runs async code in this process, and advances virtual time until the code completes.</summary>
    /// <param name="work">The code. If it throws, the exception is rethrown to the caller.</param>
    /// <param name="withinSeconds">The timeout in virtual seconds.</param>
    /// <exception cref="TimeoutException">The code did not complete in time.</exception>
    public void Run(Func<ProgramContext, Task> work, double withinSeconds = 60) =>
        RunUntilCompleted(work, withinSeconds).GetAwaiter().GetResult();

    /// <inheritdoc/>
    public override string ToString() => Name;

    [MemberNotNull(nameof(_process), nameof(_context))]
    internal void Start()
    {
        HasRestarted = _process is not null;
        _process = new(_host, Name, Link);
        _context = new(_process);
        _process.Start(() => _ = RunMainAsync());
    }

    internal string Describe() =>
        !IsRunning ? $"{Name} stopped"
        : Process.IsPaused ? $"{Name} paused"
        : _process.Calls.PendingOperations.Any()
            ? $"{Name} {string.Join(", and ", _process.Calls.PendingOperations.Take(MaxDescribedOperations))}"
        : IsCompleted ? $"{Name} completed"
        : $"{Name} awaits a task";

    [GeneratedRegex(@"^[a-zA-Z0-9][a-zA-Z0-9-]{0,63}\z")]
    private static partial Regex ValidName();

    private async Task RunMainAsync()
    {
        var process = _process;
        try
        {
            if (_main is not null) await _main(_context);
            process.IsCompleted = true;
        }
        catch (Exception error)
        {
            // The end of the step throws the exception to the test.
            process.Fail(error);
        }
    }

    private TTask RunUntilCompleted<TTask>(Func<ProgramContext, TTask> work, double withinSeconds)
        where TTask : Task
    {
        ArgumentNullException.ThrowIfNull(work);
        if (!IsRunning) throw new InvalidOperationException($"{Name} is not running; restart it first");

        // The outer task captures an exception that the delegate throws synchronously, before it returns its own task.
        Task<TTask>? started = null;
        var process = _process;

        // Akka.TestKit keeps its implicit sender in a thread-static actor cell. Save that cell, if there is one, in the process while the
        // code runs.
        process.TestActor = InternalCurrentActorCellKeeper.Current;
        process.Start(() => started = StartAsync());
        try
        {
            _host.Cluster.RunUntil(
                () => started is { IsCompletedSuccessfully: false } or { Result.IsCompleted: true },
                $"the code in the program '{Name}' ends", withinSeconds);
        }
        finally
        {
            process.TestActor = null;
        }

        return started!.GetAwaiter().GetResult();

        async Task<TTask> StartAsync() => work(_context);
    }
}
