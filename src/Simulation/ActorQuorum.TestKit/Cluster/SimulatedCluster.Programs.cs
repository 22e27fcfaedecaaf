using System.Runtime.CompilerServices;
using ActorQuorum.TestKit.Cluster.Calls;
using ActorQuorum.TestKit.Cluster.UserCode;

namespace ActorQuorum.TestKit.Cluster;

// Starts programs and injects faults into them. A program is a simulated application process that runs a test's own code with a client of
// the cluster.
public sealed partial class SimulatedCluster
{
    private readonly List<SimulatedProgram> _programs = [];
    private SimulatedProgram? _testProgram;
    private UserHost? _userHost;

    /// <summary>
    /// The first 20 warnings about application code that can hide a bug from the simulator, such as the use of a real timer. Any warning
    /// fails a <c>FaultSearch</c>.
    /// </summary>
    public IReadOnlyList<string> Warnings => _userHost?.Warnings ?? [];

    internal SimulatedServers Servers => field ??= new(this);

    /// <summary>The runtime that all programs share. It is created on first use.</summary>
    internal UserHost UserHost => _userHost ??= new(this);

    internal bool HasUserCode => _userHost is not null;

    internal IReadOnlyList<SimulatedProgram> Programs => _programs;

    internal IEnumerable<string> Names => _nodes.Select(node => node.Name).Concat(_programs.Select(program => program.Name));

    /// <summary>
    /// The program in which the cluster's <c>Run</c> methods execute their code. It is not in <see cref="Programs"/>, so faults cannot
    /// target it.
    /// </summary>
    private SimulatedProgram TestProgram => _testProgram ??= new(UserHost, "test", main: null);

    /// <summary>
    /// Starts a program: a simulated application process on its own machine, with a client of this cluster. The program makes progress only
    /// while the test runs the cluster.
    /// </summary>
    /// <param name="name">The name for partitions and traces: up to 64 letters, digits and dashes.</param>
    /// <param name="main">
    /// The entry point, which runs at the start and after each restart. If it throws, the test fails. The process stays alive after it
    /// returns.
    /// </param>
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

    /// <inheritdoc cref="StartProgram(string, Func{ProgramContext, Task})"/>
    /// <summary>Starts a program with a synchronous entry point, for example one that only creates actors.</summary>
    public SimulatedProgram StartProgram(string name, Action<ProgramContext> main)
    {
        ArgumentNullException.ThrowIfNull(main);
        return StartProgram(name, program =>
        {
            main(program);
            return Task.CompletedTask;
        });
    }

    /// <inheritdoc cref="SimulatedProgram.Run{T}"/>
    /// <summary>
    /// Runs async code in a built-in program that can reach all nodes, and advances virtual time until the code completes.
    /// </summary>
    public T Run<T>(Func<ProgramContext, Task<T>> work, double withinSeconds = 60) => TestProgram.Run(work, withinSeconds);

    /// <inheritdoc cref="SimulatedProgram.Run(Func{ProgramContext, Task}, double)"/>
    /// <summary>
    /// Runs async code in a built-in program that can reach all nodes, and advances virtual time until the code completes.
    /// </summary>
    public void Run(Func<ProgramContext, Task> work, double withinSeconds = 60) => TestProgram.Run(work, withinSeconds);

    /// <summary>Disconnects a program, and the node that it embeds, from all other nodes, until <see cref="Heal"/>.</summary>
    /// <param name="program">The program.</param>
    public void Isolate(SimulatedProgram program)
    {
        BeginFault(program, "isolate");
        program.Link.Isolate();
        if (program.Current.Node is { } node) Isolate(node);
    }

    /// <summary>
    /// Suspends a program, like a long garbage collection. Its timers, incoming responses and lease keep-alives are delayed until it
    /// resumes.
    /// </summary>
    /// <param name="program">The program.</param>
    /// <param name="duration">The length of the pause in virtual time.</param>
    public void Pause(SimulatedProgram program, TimeSpan duration)
    {
        CheckDuration(duration);
        BeginFault(program, "pause", FormattableString.Invariant($" for {duration.TotalMilliseconds:F0} ms"));
        program.Process.Pause(duration);
    }

    /// <summary>
    /// Simulates thread pool starvation in a program. Lease keep-alives and lease-loss notifications still work, because they do not use
    /// the pool.
    /// </summary>
    internal void BlockPool(SimulatedProgram program, TimeSpan duration)
    {
        BeginFault(program, "block the pool of", FormattableString.Invariant($" for {duration.TotalMilliseconds:F0} ms"));
        program.Process.BlockPool(duration);
    }

    /// <summary>
    /// Terminates a program, like kill -9. No <c>finally</c> block runs, and its locks remain held until their lease expires.
    /// </summary>
    /// <param name="program">The program.</param>
    public void Crash(SimulatedProgram program)
    {
        BeginFault(program, "crash");
        program.Current.Crash();
    }

    /// <summary>
    /// Stops a program gracefully, like SIGTERM. A program with a generic host shuts down as the simulation continues, while any other
    /// program terminates immediately.
    /// </summary>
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

    /// <summary>
    /// In strict mode, reports an exception from a processor (a user's command handler), which the node would only return to the caller as
    /// an error.
    /// </summary>
    private void OnProcessorFailed(string name, Exception error)
    {
        if (_userHost is { IsStrict: true } host) host.OnSwallowedException(error, $"the processor '{name}'", isUserError: true);
    }

    /// <summary>Validates the program and records the fault in the trace.</summary>
    private void BeginFault(SimulatedProgram program, string fault, string detail = "")
    {
        ArgumentNullException.ThrowIfNull(program);
        if (!_programs.Contains(program)) throw new ArgumentException($"{program.Name} belongs to another cluster", nameof(program));
        TraceFault($"{fault} {program.Name}{detail}");
    }
}
