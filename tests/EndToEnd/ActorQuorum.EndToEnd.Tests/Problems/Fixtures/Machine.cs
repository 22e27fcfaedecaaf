using ActorQuorum.Configuration;
using ActorQuorum.EndToEnd.Tests.Harness;
using ActorQuorum.Processors;
using ActorQuorum.Server;
using ActorQuorum.Stores;

namespace ActorQuorum.EndToEnd.Tests.Problems.Fixtures;

/// <summary>
/// The machine of one member. Its node and server run in the test's process, on real sockets, with a disk and a clock that can fail. It can
/// also run a program instead.
/// </summary>
internal sealed class Machine(RealNode member) : IAsyncDisposable
{
    /// <summary>The name of the processor in <c>samples/ReplicatedCounter</c>.</summary>
    public const string Processor = "add";

    private readonly MemoryLog _log = new();
    private QuorumNode? _node;
    private EtcdServer? _server;
    private CliProcess? _process;

    /// <summary>The member's name, addresses and files.</summary>
    public RealNode Member => member;

    public FaultyDisk Disk { get; } = new(member.DataDirectory);

    public WallClock Clock { get; } = new();

    /// <summary>The handler of <see cref="Processor"/> from the next start on, or null for none.</summary>
    public ProcessorHandler? Handler { get; set; }

    public QuorumNode Node => _node ?? throw new InvalidOperationException($"{member.Name} does not run in this process.");

    public QuorumStore Store => Node.Store;

    public string Log => $"{_log}\n{_process}";

    /// <summary>Adds settings of the section <c>actorquorum</c> to the member's file. They apply from the next start on.</summary>
    public void Configure(string settings) => File.AppendAllText(member.ConfigFile, $"actorquorum {{ {settings} }}\n");

    public async Task StartAsync()
    {
        var options = NodeOptionsReader.Load(member.ConfigFile);
        var builder = new QuorumBuilder { Machine = (Clock, Disk, null) };
        if (Handler is not null) builder.AddProcessor(Processor, Handler);
        _node = await QuorumNode.StartAsync(options, builder, _log, CancellationToken.None);
        _server = await EtcdServer.StartAsync(_node, options, _log, CancellationToken.None);
    }

    /// <summary>Starts <c>aq run</c>, which uses neither <see cref="Disk"/> nor <see cref="Clock"/>.</summary>
    public Task StartProcessAsync()
    {
        _process = member.Start();
        return member.WaitForStartupAsync();
    }

    /// <summary>Starts a .NET program that embeds the node. Its last arguments are the member's file and name.</summary>
    public CliProcess StartProgram(params string[] command)
    {
        _process = CliProcess.StartProgram("dotnet", [.. command, member.ConfigFile, member.Name]);
        return _process;
    }

    public async Task StopAsync()
    {
        Disk.Repair();
        if (_server is not null) await _server.DisposeAsync();
        if (_node is not null) await _node.DisposeAsync();
        if (_process is not null) await _process.DisposeAsync();
        _server = null;
        _node = null;
        _process = null;
    }

    public async Task RestartAsync()
    {
        await StopAsync();
        await StartAsync();
    }

    /// <summary>Starts a command of <c>aq</c> with this member as its endpoint.</summary>
    public CliProcess Aq(params string[] words) => CliProcess.Start([.. words, "--endpoints", member.ClientAddress, "--timeout", "20s"]);

    /// <summary>Runs a command of <c>aq</c> on this member's data directory, and confirms it.</summary>
    public Task ChangeDataAsync(params string[] words) => CliProcess.SucceedAsync([.. words, "-c", member.ConfigFile, "--yes"]);

    /// <summary>Saves a backup, and returns its path. The member takes a snapshot for it.</summary>
    public async Task<string> SaveBackupAsync()
    {
        var path = $"{member.DataDirectory}-{Guid.NewGuid():n}.snap";
        await Aq("snapshot", "save", path).ShouldSucceedAsync();
        return path;
    }

    public async Task PutAsync(int keys, int valueBytes, string prefix = "key")
    {
        for (var number = 0; number < keys; number++) await Store.PutAsync($"{prefix}{number}", new byte[valueBytes]);
    }

    public async ValueTask DisposeAsync()
    {
        await StopAsync();
        _log.Dispose();
    }
}
