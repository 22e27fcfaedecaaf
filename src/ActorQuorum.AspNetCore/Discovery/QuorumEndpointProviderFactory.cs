using System.Diagnostics.CodeAnalysis;
using ActorQuorum.Copies;
using ActorQuorum.Stores;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using Microsoft.Extensions.Primitives;
using Microsoft.Extensions.ServiceDiscovery;

namespace ActorQuorum.AspNetCore.Discovery;

/// <summary>Resolves names from one local copy of all replicas. In an outage, the last known replicas stay.</summary>
/// <remarks>It is a hosted service, so that the host creates it, and the copy is read before the first call needs it.</remarks>
internal sealed class QuorumEndpointProviderFactory : IServiceEndpointProviderFactory, IHostedService, IDisposable
{
    private readonly LocalCopy _copy;
    private readonly ServiceDiscoveryOptions _options;
    private readonly ILogger _log;
    private volatile CancellationTokenSource _changed = new();

    public QuorumEndpointProviderFactory(QuorumStore store, IOptions<ServiceDiscoveryOptions> options, ILogger log)
    {
        _copy = new(store, StoreRange.StartingWith(ServiceKeys.Root));
        _options = options.Value;
        _log = log;
        _ = Task.Run(FollowAsync);
    }

    public bool TryCreateProvider(ServiceEndpointQuery query, [NotNullWhen(true)] out IServiceEndpointProvider? provider)
    {
        var name = query.EndpointName is [_, ..] endpoint ? $"_{endpoint}.{query.ServiceName}" : query.ServiceName;
        provider = ServiceKeys.IsName(name) ? new Provider(this, ServiceKeys.GetPrefix(name), query.IncludedSchemes) : null;
        return provider is not null;
    }

    public int CountReplicas(string name) => ServiceKeys.IsName(name) ? Find(ServiceKeys.GetPrefix(name), schemes: []).Count : 0;

    public Task StartAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public void Dispose() => _copy.Dispose();

    private async Task FollowAsync()
    {
        object? known = null;
        var hadProblem = false;
        await foreach (var state in _copy.FollowAsync().ConfigureAwait(false))
        {
            if (state.Problem is { } problem && !hadProblem)
            {
                _log.LogWarning(
                    "Discovery cannot read the replicas. It keeps the {Count} that it knows, and leaves other names to DNS: {Reason}",
                    state.Entries.Count, problem.Message);
            }

            hadProblem = state.Problem is not null;
            if (state.Entries == known) continue;
            known = state.Entries;

            // The source is not disposed, because resolved endpoints still use its token.
            await Interlocked.Exchange(ref _changed, new()).CancelAsync().ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    /// <summary>Returns the addresses with the first of the wanted schemes that any replica has.</summary>
    private List<Uri> Find(Bytes prefix, IReadOnlyList<string> schemes)
    {
        var allowed = _copy.Current.Entries.Values.Where(entry => entry.Key.Span.StartsWith(prefix.Span))
            .SelectMany(entry => ServiceKeys.ReadAddresses(entry.Value)).Distinct()
            .Where(url => _options.AllowAllSchemes || _options.AllowedSchemes.Contains(url.Scheme, StringComparer.OrdinalIgnoreCase))
            .ToList();
        return schemes.Count == 0
            ? allowed
            : schemes.Select(scheme => allowed.FindAll(url => url.Scheme == scheme)).FirstOrDefault(found => found.Count > 0) ?? [];
    }

    private sealed class Provider(QuorumEndpointProviderFactory owner, Bytes prefix, IReadOnlyList<string> schemes)
        : IServiceEndpointProvider
    {
        public async ValueTask PopulateAsync(IServiceEndpointBuilder endpoints, CancellationToken cancellationToken)
        {
            if (endpoints.Endpoints.Count > 0) return;

            // If the first read fails, the other providers can still know the name.
            Task loading = owner._copy.LoadAsync(patience: default, cancellationToken);
            await loading.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            endpoints.AddChangeToken(new CancellationChangeToken(owner._changed.Token));
            foreach (var url in owner.Find(prefix, schemes))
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
