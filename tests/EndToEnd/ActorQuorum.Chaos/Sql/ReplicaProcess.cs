using System.Threading.Channels;
using ActorQuorum.Chaos.Driver;
using ActorQuorum.Chaos.Platforms;

namespace ActorQuorum.Chaos.Sql;

/// <summary>Starts a <see cref="ReplicaProgram"/>, and sends commands to it. Disposing it kills the process.</summary>
internal sealed class ReplicaProcess : IDisposable
{
    private static readonly TimeSpan s_timeout = TimeSpan.FromMinutes(3);

    private readonly Channel<string> _results = Channel.CreateUnbounded<string>();
    private readonly ChildProcess _child;

    public ReplicaProcess(int number, string endpoint, string connectionString, TextWriter log)
    {
        var name = $"r{number}";
        _child = new(
            [.. Sandbox.Command, "sql-replica", name, endpoint, connectionString],
            new() { OnOutput = OnLine, OnError = OnLine, OnExit = _ => _results.Writer.TryComplete() });
        Process = new(number, name, isFounder: false, _child);

        void OnLine(string line)
        {
            log.WriteLine($"{name}: {line}");
            if (line.StartsWith(ReplicaProgram.ResultPrefix, StringComparison.Ordinal))
                _results.Writer.TryWrite(line[ReplicaProgram.ResultPrefix.Length..]);
        }
    }

    public MemberProcess Process { get; }

    /// <exception cref="BrokenPromiseException">The replica has ended, or does not respond.</exception>
    public async Task<string> ExecuteAsync(string command)
    {
        try
        {
            _child.Type(command);
            return await _results.Reader.ReadAsync().AsTask().WaitAsync(s_timeout);
        }
        catch (Exception error) when (error is IOException or ChannelClosedException or TimeoutException)
        {
            throw new BrokenPromiseException($"{Process.Name} has not executed '{command}' ({error.Message}). See replicas.log");
        }
    }

    public void Dispose() => Process.Dispose();
}
