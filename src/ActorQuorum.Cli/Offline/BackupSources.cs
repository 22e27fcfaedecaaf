using ActorQuorum.Cli.Client;
using ActorQuorum.Cli.Invocation;
using ActorQuorum.Client.Calls;
using ActorQuorum.Client.Sessions;
using ActorQuorum.Etcd;
using Grpc.Core;

namespace ActorQuorum.Cli.Offline;

/// <summary>
/// Chooses the node from which a backup is downloaded, and fails over to the next one.
/// </summary>
/// <remarks>
/// <list type="number">
/// <item>Try the nodes that a linearizable read proves to be up to date.</item>
/// <item>Otherwise fail, unless <paramref name="allowsStale"/> is set. In that case, try the nodes with the highest revision.</item>
/// <item>If those fail, try the rest.</item>
/// </list>
/// </remarks>
internal sealed class BackupSources(Session session, TimeSpan timeout, bool allowsStale, CancellationToken cancellationToken)
{
    private readonly Dictionary<Endpoint, CallFailedException> _failedDownloads = [];
    private readonly Dictionary<Endpoint, long> _revisions = [];
    private bool _hasSkippedStaleNode;

    /// <exception cref="CommandFailedException">No node sent a snapshot.</exception>
    public Task<T> DownloadFromBestAsync<T>(Func<Endpoint, SnapshotRequest, Task<T>> download) => DownloadFromBestAsync(
        endpoint => download(endpoint, new() { Stale = allowsStale }), acceptsStale: allowsStale && session.Endpoints.Count == 1);

    /// <summary>Creates a failure that makes the session move on to the next endpoint.</summary>
    private static CallFailedException TryAnother(Endpoint endpoint, string reason, Exception? cause = null) =>
        new(CallFailure.ResponseLost, reason, cause) { Address = endpoint.Address, IsPermanent = true };

    private async Task<T> DownloadFromBestAsync<T>(Func<Endpoint, Task<T>> download, bool acceptsStale)
    {
        try
        {
            // This class checks each endpoint's cluster ID itself (AdmitAsync), so the session must not probe the endpoints first. The
            // first two catch clauses below start steps 2 and 3: clearing the revisions makes every node eligible.
            var rules = CallRules.Read(timeout) with { SkipsProbes = true, AdmitsItself = true };
            return await session.Runner.StreamAsync(
                attempt => TryEndpointAsync(attempt.Endpoint, download, acceptsStale), rules, TimeProvider.System, cancellationToken);
        }
        catch (CallFailedException) when (allowsStale && _hasSkippedStaleNode && !acceptsStale)
        {
            return await DownloadFromBestAsync(download, acceptsStale: true);
        }
        catch (CallFailedException) when (allowsStale && _revisions.Values.Distinct().Count() > 1)
        {
            _revisions.Clear();
            return await DownloadFromBestAsync(download, acceptsStale: true);
        }
        catch (CallFailedException failure)
        {
            var advice = _hasSkippedStaleNode && !allowsStale
                ? " If the cluster has lost its quorum, see the options --stale and --offline of `aq snapshot save`."
                : "";
            throw new CommandFailedException(ExitCode.NoQuorum, $"no node sent a snapshot: {failure.Message.TrimEnd('.')}.{advice}");
        }
    }

    private async Task<T> TryEndpointAsync<T>(Endpoint endpoint, Func<Endpoint, Task<T>> download, bool acceptsStale)
    {
        // Do not repeat a failed download from the same node, because a snapshot can be large.
        if (acceptsStale && _hasSkippedStaleNode && _failedDownloads.TryGetValue(endpoint, out var earlier)) throw earlier;
        if (acceptsStale && _revisions.TryGetValue(endpoint, out var revision) && revision < _revisions.Values.Max())
            throw TryAnother(endpoint, "another member has newer data");
        await AdmitAsync(endpoint);
        var isCurrent = await IsCurrentAsync(endpoint);
        if (!isCurrent && !acceptsStale)
        {
            _hasSkippedStaleNode = true;
            if (allowsStale) await RecordRevisionAsync(endpoint);
            throw TryAnother(endpoint, "no quorum has confirmed that its data is up to date");
        }

        try
        {
            var result = await download(endpoint);
            if (isCurrent) return result;
            ErrorLine.Write(
                $"this backup may lack acknowledged writes, because {endpoint.Address} could not confirm that it is up to date. "
                + "Save another backup from a healthy member. If no member is healthy, keep the data directories for `aq recover`.");
            return result;
        }
        catch (CallFailedException e) when (e.Failure is not (CallFailure.NotSent or CallFailure.NotAccepted))
        {
            _failedDownloads[endpoint] = TryAnother(endpoint, e.Message, e);
            throw _failedDownloads[endpoint];
        }
    }

    /// <summary>
    /// Lets the session check that an endpoint belongs to the expected cluster. Each endpoint gets the whole timeout, so that a hung one
    /// does not use up the time of the others.
    /// </summary>
    private async Task AdmitAsync(Endpoint endpoint)
    {
        try
        {
            await session.AdmitAsync(endpoint, CallRules.Read(timeout), cancellationToken);
        }
        catch (CallFailedException)
        {
            session.Demote(endpoint);
            throw;
        }
    }

    private async Task RecordRevisionAsync(Endpoint endpoint)
    {
        try
        {
            var status = await endpoint.CallAsync(
                (node, options) => node.Maintenance.StatusAsync(new(), options), TimeSpan.FromSeconds(1), cancellationToken);
            _revisions[endpoint] = status.Header?.Revision ?? 0;
        }
        catch (CallFailedException)
        {
            // A slow node may still have the newest data, so it remains eligible.
        }
    }

    /// <summary>
    /// Whether the node can serve a linearizable read. Listing the alarms is such a read, needs no key, and also works at an administrative
    /// address.
    /// </summary>
    private async Task<bool> IsCurrentAsync(Endpoint endpoint)
    {
        try
        {
            await endpoint.CallAsync(
                (node, options) => node.Maintenance.AlarmAsync(new(), options), timeout / session.Endpoints.Count, cancellationToken);
            return true;
        }
        catch (CallFailedException e) when (e.Failure is CallFailure.Rejected or CallFailure.WrongEndpoint || e.Code == ErrorCode.TryAgain)
        {
            // The node has said why it rejects this caller, who may have to log in again.
            throw;
        }
        catch (CallFailedException e) when (e.Failure != CallFailure.NotSent || e.Status?.StatusCode == StatusCode.DeadlineExceeded)
        {
            return false;
        }
    }
}
