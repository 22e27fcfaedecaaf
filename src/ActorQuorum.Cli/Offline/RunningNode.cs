using ActorQuorum.Cli.Client;
using ActorQuorum.Cli.Invocation;
using ActorQuorum.Client.Calls;
using ActorQuorum.Client.Transport;
using ActorQuorum.Configuration;
using ActorQuorum.Core.Clusters;
using ActorQuorum.DataDirectories;
using ActorQuorum.Platform;
using ActorQuorum.Platform.Files;
using ActorQuorum.Platform.LocalFiles;
using ActorQuorum.Server.Debug.Wire;
using ActorQuorum.Server.Solo.Wire;
using Grpc.Core;

namespace ActorQuorum.Cli.Offline;

/// <summary>
/// Performs <c>aq solo</c> and <c>aq recover</c> (continue as a single-node cluster) and <c>aq reset</c> (delete the node's data) by
/// calling the running node, whose data directory is locked and cannot be changed directly.
/// </summary>
internal sealed class RunningNode : IDisposable
{
    /// <summary>The timeout for solo and reset requests. It is long because the node may have to write a large log and snapshot.</summary>
    private static readonly TimeSpan Timeout = TimeSpan.FromMinutes(5);
    private static readonly TimeSpan DumpTimeout = TimeSpan.FromSeconds(10);

    private readonly Endpoint _endpoint;
    private readonly IdentityFile _identity;
    private readonly DataDirectoryException _inUse;

    public RunningNode(NodeOptions options, DataDirectoryException inUse)
    {
        // No lock is needed, because the file is always replaced atomically.
        _identity = IdentityFile.Read(new LocalFileSystem(), options.DataDirectory);

        // Prefer an address that the node listens on, because its advertised address may not be reachable from its own machine.
        var listening = options.Server.AdminAddress ?? (options.Server.ListenAddresses is [var first, ..] ? first : null)
            ?? options.Members.Single(member => member.Name == options.Name).ClientAddress;
        var address = HostAndPort.Parse(listening).OrLoopback().ToString();
        _endpoint = new(
            address, Login.FromEnvironment(), options.Server.Tls is null ? null : TlsClient.Load() ?? TlsClient.Default, TlsFiles.Names);
        _inUse = inUse;
    }

    private SoloRequest Request => new() { ClusterId = _identity.ClusterId, MemberId = _identity.Member.Value };

    /// <exception cref="CommandFailedException">The node does not respond, or a different node responds at its address.</exception>
    public async Task<DumpResponse> GetDumpAsync()
    {
        var dump = await CallAsync((node, options) => node.Debug.DumpAsync(new(), options), DumpTimeout);
        return dump.Header.MemberId == _identity.Member.Value && dump.Header.ClusterId == _identity.ClusterId
            ? dump
            : throw new CommandFailedException(
                $"{_inUse.Message} A different node is responding at its address {_endpoint.Address}: "
                + $"{dump.Name} of cluster {dump.Header.ClusterId:x16}. Nothing was changed.");
    }

    /// <exception cref="CommandFailedException">The node rejected the request, or its response was lost.</exception>
    public Task<SoloResponse> MakeSoloAsync(ClusterIntent intent) => CallAsync(
        (node, options) => intent == ClusterIntent.Fork
            ? node.Solo.MakeSoloAsync(Request, options)
            : node.Solo.RecoverAsync(new(Request) { Replace = intent == ClusterIntent.Replace }, options),
        Timeout);

    /// <exception cref="CommandFailedException">The node rejected the request, or its response was lost.</exception>
    public Task<SoloResponse> ResetAsync() => CallAsync((node, options) => node.Solo.ResetAsync(Request, options), Timeout);

    public void Dispose() => _endpoint.Dispose();

    private async Task<T> CallAsync<T>(Func<Endpoint, CallOptions, AsyncUnaryCall<T>> start, TimeSpan timeout)
    {
        try
        {
            return await _endpoint.CallAsync(start, timeout);
        }
        catch (CallFailedException e) when (e.Failure == CallFailure.NotSent)
        {
            throw new CommandFailedException(
                $"{_inUse.Message} No node is responding at its address {_endpoint.Address}: {e.Message}. Nothing was changed.",
                e);
        }
        catch (CallFailedException e) when (e.Failure is CallFailure.ResponseLost or CallFailure.Unavailable)
        {
            throw new CommandFailedException(
                ExitCode.OutcomeUnknown,
                $"outcome unknown: {_endpoint.Address}: {e.Message}. Check the node's log, or use `aq status`.",
                e);
        }
        catch (CallFailedException e)
        {
            throw new CommandFailedException($"{_endpoint.Address}: {e.Message}", e);
        }
    }
}
