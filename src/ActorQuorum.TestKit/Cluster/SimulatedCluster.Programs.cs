using System.Runtime.CompilerServices;
using ActorQuorum.TestKit.Cluster.Calls;
using ActorQuorum.TestKit.Cluster.UserCode;

namespace ActorQuorum.TestKit.Cluster;

/// <content>The processes that run a test's own code.</content>
public sealed partial class SimulatedCluster
{
    private readonly List<SimulatedProgram> _programs = [];
    private SimulatedProgram? _testProgram;
    private UserHost? _userHost;

    /// <summary>The first 20 warnings about code that can hide a bug, such as a real timer. They fail a <c>FaultSearch</c>.</summary>
    public IReadOnlyList<string> Warnings => _userHost?.Warnings ?? [];

    internal SimulatedServers Servers => field ??= new(this);

    internal UserHost UserHost => _userHost ??= new(this);

    internal bool HasUserCode => _userHost is not null;

    internal IReadOnlyList<SimulatedProgram> Programs => _programs;

    internal IEnumerable<string> Names => _nodes.Select(node => node.Name).Concat(_programs.Select(program => program.Name));

    /// <summary>It is not among the programs, so no fault can name it.</summary>
    private SimulatedProgram TestProgram => _testProgram ??= new(UserHost, "test", main: null);

    /// <summary>Starts a process on a machine of its own, with a client of this cluster. It works while the cluster runs.</summary>
    /// <param name="name">The name for partitions and traces: up to 64 letters, digits and dashes.</param>
    /// <param name="main">Runs now and after each restart. An exception from it fails the test. The process outlives it.</param>
    /// <returns>The program.</returns>
    /// <exception cref="ArgumentException">The name is invalid or in use.</exception>
    [OverloadResolutionPriority(2)]
    public SimulatedProgram StartProgram(string name, Func<ProgramContext, Task>? main = null)
    {
        if (Names.Contains(name)) throw new ArgumentException($"the name '{name}' is in use: choose another one", nameof(name));
        var program = new SimulatedProgram(UserHost, name, main);
        _programs.Add(program);
        TraceFault($"start {name}");
        return program;
    }

    /// <inheritdoc cref="StartProgram(string, Func{ProgramContext, Task})"/>
    [OverloadResolutionPriority(1)]
    public SimulatedProgram StartProgram(string name, Func<ProgramContext, ValueTask> main)
    {
        ArgumentNullException.ThrowIfNull(main);
        return StartProgram(name, program => main(program).AsTask());
    }

    /// <summary>Starts a program whose first step awaits nothing, for example because it only creates actors.</summary>
    /// <inheritdoc cref="StartProgram(string, Func{ProgramContext, Task})"/>
    public SimulatedProgram StartProgram(string name, Action<ProgramContext> main)
    {
        ArgumentNullException.ThrowIfNull(main);
        return StartProgram(name, program =>
        {
            main(program);
            return Task.CompletedTask;
        });
    }

    /// <summary>Runs async code in a program that reaches all nodes, and advances the time until that code ends.</summary>
    /// <inheritdoc cref="SimulatedProgram.Run{T}"/>
    public T Run<T>(Func<ProgramContext, Task<T>> work, double withinSeconds = 60) => TestProgram.Run(work, withinSeconds);

    /// <summary>Runs async code in a program that reaches all nodes, and advances the time until that code ends.</summary>
    /// <inheritdoc cref="SimulatedProgram.Run(Func{ProgramContext, Task}, double)"/>
    public void Run(Func<ProgramContext, Task> work, double withinSeconds = 60) => TestProgram.Run(work, withinSeconds);

    /// <summary>Disconnects a program from all nodes, until <see cref="Heal"/>.</summary>
    /// <param name="program">The program.</param>
    public void Isolate(SimulatedProgram program)
    {
        BeginFault(program, "isolate");
        program.Link.Isolate();
    }

    /// <summary>Suspends a program, like a long garbage collection. Its timers, answers and renewals wait until it resumes.</summary>
    /// <param name="program">The program.</param>
    /// <param name="duration">The length of the pause in virtual time.</param>
    public void Pause(SimulatedProgram program, TimeSpan duration)
    {
        CheckDuration(duration);
        BeginFault(program, "pause", FormattableString.Invariant($" for {duration.TotalMilliseconds:F0} ms"));
        program.Process.Pause(duration);
    }

    /// <summary>Blocks a program's thread pool. Its leases are still renewed, and their loss is still signalled.</summary>
    internal void BlockPool(SimulatedProgram program, TimeSpan duration)
    {
        BeginFault(program, "block the pool of", FormattableString.Invariant($" for {duration.TotalMilliseconds:F0} ms"));
        program.Process.BlockPool(duration);
    }

    /// <summary>Terminates a program, like kill -9. No <c>finally</c> block runs, and its locks stay until their lease expires.</summary>
    /// <param name="program">The program.</param>
    public void Crash(SimulatedProgram program)
    {
        BeginFault(program, "crash");
        program.Current.Crash();
    }

    /// <summary>Asks a program's host to stop, like SIGTERM. It stops while the cluster runs. Any other program ends at once.</summary>
    /// <param name="program">The program.</param>
    public void Stop(SimulatedProgram program)
    {
        BeginFault(program, "stop");
        if (program.Current.RequestStop is { } request) program.Current.Start(request);
        else program.Current.Crash();
    }

    /// <summary>Starts a crashed program again, with a new client.</summary>
    /// <param name="program">The program.</param>
    public void Restart(SimulatedProgram program)
    {
        if (program is { IsRunning: true }) throw new InvalidOperationException($"{program.Name} is running; crash it first");
        BeginFault(program, "restart");
        program.Start();
    }

    private static void CheckDuration(TimeSpan duration, [CallerArgumentExpression(nameof(duration))] string? name = null)
    {
        if (duration.TotalDays is < 0 or > 365) throw new ArgumentOutOfRangeException(name, duration, "Use a time from zero to 365 days.");
    }

    private void OnProcessorFailed(string name, Exception error)
    {
        if (_userHost is { IsStrict: true } host) host.OnSupervised(error, $"the processor '{name}'", isOfUser: true);
    }

    private void BeginFault(SimulatedProgram program, string fault, string detail = "")
    {
        ArgumentNullException.ThrowIfNull(program);
        if (!_programs.Contains(program)) throw new ArgumentException($"{program.Name} belongs to another cluster", nameof(program));
        TraceFault($"{fault} {program.Name}{detail}");
    }
}
