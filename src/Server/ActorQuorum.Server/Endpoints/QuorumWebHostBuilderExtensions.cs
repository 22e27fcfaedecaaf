using ActorQuorum;
using ActorQuorum.Client;
using ActorQuorum.GenericHost;
using ActorQuorum.Server;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging.Abstractions;

namespace Microsoft.AspNetCore.Hosting;

/// <summary>Extension methods for integration tests, which give an ASP.NET Core application a private in-memory cluster.</summary>
public static class QuorumWebHostBuilderExtensions
{
    /// <summary>Replaces the configured cluster with a single in-memory node, for every ActorQuorum feature that the host uses.</summary>
    /// <remarks>
    /// Call this in <c>WebApplicationFactory.WithWebHostBuilder</c>. The host's client then connects to that node on a free loopback port.
    /// If the application embeds a node with <c>AddActorQuorum</c>, that node also runs alone and in memory.
    /// </remarks>
    /// <param name="builder">The builder of the test's host.</param>
    /// <param name="node">
    /// An existing node, for example one that the test has seeded with data or shares between hosts. The caller must dispose it. Pass null
    /// to create a new node, which is required if the application embeds its own.
    /// </param>
    /// <returns>The same builder.</returns>
    public static IWebHostBuilder UseInMemoryQuorum(this IWebHostBuilder builder, QuorumNode? node = null)
    {
        ArgumentNullException.ThrowIfNull(builder);
        var served = Task.Run(() => ServedTestNode.StartAsync(node)).GetAwaiter().GetResult();

        // Until the services are configured, also redirect the clients that the application's startup code creates itself.
        var endRedirect = TestClusterOverride.Redirect(served.Address);
        return builder.UseSetting(TestClusterOverride.Setting, served.Address).ConfigureServices(services =>
        {
            endRedirect();

            // Register the server first, so that the container creates it first and disposes it last.
            services.Insert(0, ServiceDescriptor.Singleton<IHostedService>(_ => served));
            services.RemoveAll<QuorumClient>().AddSingleton(_ => new QuorumClient(TestClusterOverride.CreateClientOptions(served.Address)));

            // A LazyNodeStarter is registered only if the application embeds a node. Switch that node to memory too.
            if (services.FirstOrDefault(service => service.ServiceType == typeof(LazyNodeStarter)) is not { } embedded) return;
            if (node is not null)
                throw new InvalidOperationException("This application embeds its own node, so do not pass a node to UseInMemoryQuorum.");
            services.Replace(
                ServiceDescriptor.Singleton(provider => ((LazyNodeStarter)embedded.ImplementationFactory!(provider)).InMemory()));
        });
    }

    private sealed class ServedTestNode(EtcdServer server, QuorumNode? ownNode) : IHostedService, IAsyncDisposable
    {
        public string Address => server.Address;

        public static async Task<ServedTestNode> StartAsync(QuorumNode? given)
        {
            var node = given ?? await QuorumNode.StartLocalAsync();
            var server = await EtcdServer.StartAsync(node, "127.0.0.1:0", new(), NullLoggerFactory.Instance, CancellationToken.None);
            return new(server, given is null ? node : null);
        }

        Task IHostedService.StartAsync(CancellationToken cancellationToken) => Task.CompletedTask;

        Task IHostedService.StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;

        public async ValueTask DisposeAsync()
        {
            await server.DisposeAsync().ConfigureAwait(false);
            if (ownNode is not null) await ownNode.DisposeAsync().ConfigureAwait(false);
        }
    }
}
