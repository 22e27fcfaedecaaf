using ActorQuorum.Client;
using ActorQuorum.Client.Calls;
using ActorQuorum.GenericHost;
using ActorQuorum.Locks;
using ActorQuorum.Stores;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Hosting;

namespace Microsoft.Extensions.DependencyInjection;

/// <summary>Adds a client of a cluster to an application that uses the generic host.</summary>
public static class QuorumClientHostingExtensions
{
    /// <summary>
    /// Adds <see cref="QuorumClient"/>, <see cref="QuorumStore"/>, <see cref="QuorumLeases"/> and <see cref="QuorumLocks"/> as singletons.
    /// </summary>
    /// <param name="builder">The host's builder.</param>
    /// <param name="connection">The name of an entry in <c>ConnectionStrings</c>, or a connection string.</param>
    /// <returns>The same builder.</returns>
    /// <exception cref="ArgumentException">The connection string is missing or invalid.</exception>
    /// <exception cref="InvalidOperationException">A client was already added.</exception>
    public static IHostApplicationBuilder AddQuorumClient(this IHostApplicationBuilder builder, string connection)
    {
        ArgumentNullException.ThrowIfNull(builder);
        ArgumentException.ThrowIfNullOrEmpty(connection);
        var configuration = builder.Configuration;
        Add(builder.Services, TestClusterOverride.ResolveOptions(() => ReadReloadable(() => Parse(configuration)), configuration), Parse);
        return builder;

        QuorumClientOptions Parse(IConfiguration from) => ReadText(from) is [_, ..] text
            ? QuorumClientOptions.Parse(text)
            : throw new ArgumentException(
                $"The connection string '{connection}' is missing. Set ConnectionStrings:{connection} in appsettings.json, "
                + $"or the environment variable ConnectionStrings__{connection}, for example to 127.0.0.1:2391.");

        string? ReadText(IConfiguration from) =>
            connection.AsSpan().ContainsAny(':', '=') ? connection : from.GetConnectionString(connection);
    }

    /// <inheritdoc cref="AddQuorumClient(IServiceCollection, QuorumClientOptions)"
    /// path="/*[not(self::param)]"/>
    /// <param name="services">The service collection.</param>
    /// <param name="connectionString">See <see cref="QuorumClientOptions.Parse"/>.</param>
    public static IServiceCollection AddQuorumClient(this IServiceCollection services, string connectionString) =>
        services.AddQuorumClient(TestClusterOverride.ResolveOptions(() => QuorumClientOptions.Parse(connectionString)));

    /// <inheritdoc cref="AddQuorumClient(IServiceCollection, QuorumClientOptions)"
    /// path="/*[not(self::param)]"/>
    /// <param name="services">The service collection.</param>
    /// <param name="section">A connection string, or a key for each property of <see cref="QuorumClientOptions"/>.</param>
    public static IServiceCollection AddQuorumClient(this IServiceCollection services, IConfigurationSection section)
    {
        ArgumentNullException.ThrowIfNull(section);
        return Add(services, TestClusterOverride.ResolveOptions(() => ReadReloadable(() => Read(section))),
            from => Read(from.GetSection(section.Path)));
    }

    /// <summary>
    /// Adds <see cref="QuorumClient"/>, <see cref="QuorumStore"/>, <see cref="QuorumLeases"/> and <see cref="QuorumLocks"/> as singletons.
    /// </summary>
    /// <param name="services">The service collection.</param>
    /// <param name="options">The settings.</param>
    /// <returns>The same service collection.</returns>
    /// <exception cref="ArgumentException">A setting is invalid.</exception>
    /// <exception cref="InvalidOperationException">A client was already added.</exception>
    public static IServiceCollection AddQuorumClient(this IServiceCollection services, QuorumClientOptions options) =>
        Add(services, TestClusterOverride.ResolveOptions(() => options), read: null);

    private static IServiceCollection Add(
        IServiceCollection services, QuorumClientOptions options, Func<IConfiguration, QuorumClientOptions>? read)
    {
        ArgumentNullException.ThrowIfNull(services);
        if (ClientRegistration.Find(services) is not null)
            throw new InvalidOperationException("AddQuorumClient was already called. For another cluster, create a QuorumClient yourself.");

        // Create a throwaway client, so that an invalid address or certificate fails at registration instead of at first use.
        new QuorumClient(options).Dispose();

        // Home remembers the cluster that a client has first connected to. Sharing one instance pins all clients of this host to that
        // cluster. ReadFrom stays null if the options do not come from the configuration, and so cannot change.
        var registration = new ClientRegistration(options with { Home = new() })
        {
            ReadFrom = options.ReadAgain is null || read is null ? null : from => TryRead(() => read(from)),
        };
        services.AddSingleton(registration);
        services.AddSingleton(provider =>
        {
            registration.AttachLogger(provider);
            var client = new QuorumClient(registration.EffectiveOptions);
            HostedLocks.AttachLostLockLogger(client.Store, provider);
            return client;
        });
        HostedLocks.AddDefault(services);
        services.TryAddSingleton(provider => provider.GetRequiredService<HostedQuorum>().GetStore(nameof(QuorumStore)));
        return services;
    }

    private static QuorumClientOptions Read(IConfigurationSection section)
    {
        if (section.Value is [_, ..] text) return QuorumClientOptions.Parse(text);
        var settings = section.GetChildren().Select(child => (child.Key, GetText(child)));
        return ConnectionString.Read(settings, $"The configuration section '{section.Path}'");

        static string? GetText(IConfigurationSection setting) =>
            setting.Value is [_, ..] value ? value : string.Join(',', setting.GetChildren().Select(item => item.Value));
    }

    /// <summary>
    /// Reads the options, and attaches a callback with which the client reads them again, so that the endpoints and the password can change
    /// at run time.
    /// </summary>
    private static QuorumClientOptions ReadReloadable(Func<QuorumClientOptions> read) => read() with { ReadAgain = () => TryRead(read) };

    private static QuorumClientOptions? TryRead(Func<QuorumClientOptions> read)
    {
        try
        {
            return read();
        }
        catch (Exception e) when (e is ArgumentException or ObjectDisposedException)
        {
            return null;
        }
    }
}
