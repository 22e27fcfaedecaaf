using System.Diagnostics.CodeAnalysis;
using ActorQuorum.Copies;
using ActorQuorum.Scheduling;
using ActorQuorum.Stores;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using Microsoft.Extensions.Primitives;
using Microsoft.Extensions.ServiceDiscovery;

namespace ActorQuorum.AspNetCore.Discovery;

/// <summary>
/// The .NET service discovery provider behind <c>AddQuorumDiscovery</c>. It resolves service names from one <see cref="LocalCopy"/> of all
/// replica registrations, and keeps returning the last known replicas during an outage.
/// </summary>
/// <remarks>
/// It is a hosted service only so that the host creates it at startup, which starts loading the copy before the first request needs it.
/// </remarks>
internal sealed class QuorumEndpointProviderFactory : IServiceEndpointProviderFactory, IHostedService, IDisposable
{
    private readonly LocalCopy _copy;
    private readonly ServiceDiscoveryOptions _options;
    private readonly ILogger _log;
    private readonly KnownReplicas _known = new();
    private readonly ITimer _graceTimer;

    public QuorumEndpointProviderFactory(QuorumStore store, IOptions<ServiceDiscoveryOptions> options, ILogger log)
    {
        _options = options.Value;
        _log = log;
        _graceTimer = Scheduler.Time.CreateTimer(
            _ => Update(_copy!.Current, changes: null), null, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
        _copy = new(store, StoreRange.StartingWith(ServiceKeys.Root), LocalCopy.DefaultMaxBytes, Update);
        _ = Task.Run(LogProblemsAsync);
    }

    public bool TryCreateProvider(ServiceEndpointQuery query, [NotNullWhen(true)] out IServiceEndpointProvider? provider)
    {
        var name = query.EndpointName is [_, ..] endpoint ? $"_{endpoint}.{query.ServiceName}" : query.ServiceName;
        provider = ServiceKeys.IsName(name) ? new Provider(this, ServiceKeys.GetPrefix(name), query.IncludedSchemes) : null;
        return provider is not null;
    }

    public List<Uri> ListReplicas(string name) => ServiceKeys.IsName(name) ? _known.Find(ServiceKeys.GetPrefix(name)).Addresses : [];

    public Task StartAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public void Dispose()
    {
        _copy.Dispose();
        _graceTimer.Dispose();
    }

    private async Task LogProblemsAsync()
    {
        var hadProblem = false;
        await foreach (var state in _copy.FollowAsync().ConfigureAwait(false))
        {
            if (state.Problem is { } problem && !hadProblem)
            {
                _log.LogWarning(
                    "Service discovery cannot be updated. It keeps the {Count} known replicas, and resolves other names by DNS: {Reason}",
                    state.Entries.Count, problem.Message);
            }

            hadProblem = state.Problem is not null;
        }
    }

    private void Update(LocalCopyState state, StoreChanges? changes)
    {
        // While a service without registrations keeps its previous addresses, poll for the end of that grace period.
        if (_known.Update(state, changes)) _graceTimer.Change(KnownReplicas.Grace / 6, Timeout.InfiniteTimeSpan);
    }

    /// <summary>Selects the addresses for the first of the requested schemes that any replica offers.</summary>
    private List<Uri> Select(List<Uri> addresses, IReadOnlyList<string> schemes)
    {
        var allowed = addresses
            .Where(url => _options.AllowAllSchemes || _options.AllowedSchemes.Contains(url.Scheme, StringComparer.OrdinalIgnoreCase))
            .ToList();
        return schemes.Count == 0
            ? allowed
            : schemes.Select(scheme => allowed.FindAll(url => url.Scheme == scheme)).FirstOrDefault(found => found.Count > 0) ?? [];
    }

    private sealed class Provider(QuorumEndpointProviderFactory owner, string prefix, IReadOnlyList<string> schemes)
        : IServiceEndpointProvider
    {
        public async ValueTask PopulateAsync(IServiceEndpointBuilder endpoints, CancellationToken cancellationToken)
        {
            if (endpoints.Endpoints.Count > 0) return;

            // Ignore a failed first read, because the other providers may still resolve the name.
            Task loading = owner._copy.LoadAsync(patience: default, cancellationToken);
            await loading.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            var (addresses, changed) = owner._known.Find(prefix);
            endpoints.AddChangeToken(new CancellationChangeToken(changed));
            foreach (var url in owner.Select(addresses, schemes))
            {
                var endpoint = ServiceEndpoint.Create(new UriEndPoint(url));
                endpoint.Features.Set<IServiceEndpointProvider>(this);
                endpoints.Endpoints.Add(endpoint);
            }
        }

        public ValueTask DisposeAsync() => default;

        public override string ToString() => "ActorQuorum";
    }
}
