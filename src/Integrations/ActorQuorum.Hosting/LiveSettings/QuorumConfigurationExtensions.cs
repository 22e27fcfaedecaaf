using System.Diagnostics.CodeAnalysis;
using ActorQuorum;
using ActorQuorum.GenericHost;
using ActorQuorum.Hosting.GenericHost;
using ActorQuorum.LiveSettings;
using ActorQuorum.Stores;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using Microsoft.Extensions.Primitives;

namespace Microsoft.Extensions.DependencyInjection;

/// <summary>Adds a configuration source whose settings are stored in the cluster, and are updated while the application runs.</summary>
public static class QuorumConfigurationExtensions
{
    /// <summary>Adds the keys under a prefix to the configuration. They override the earlier sources.</summary>
    /// <remarks>
    /// After <c>AddQuorumClient</c>, this call reads the settings. With a node, the host reads them before it creates its hosted services.
    /// </remarks>
    /// <param name="builder">The host's builder.</param>
    /// <param name="prefix">With <c>settings/</c>, the key <c>settings/Shop/Title</c> is the setting <c>Shop:Title</c>.</param>
    /// <param name="optional">Whether the application starts even if it cannot read the settings. They then appear later.</param>
    /// <param name="patience">How long the start waits for an unavailable cluster. By default, it waits for one request timeout.</param>
    /// <returns>The same builder.</returns>
    /// <exception cref="QuorumException">The settings cannot be read, and are not optional.</exception>
    public static IHostApplicationBuilder AddQuorumConfiguration(
        this IHostApplicationBuilder builder, string prefix, bool optional = false, TimeSpan patience = default) =>
        builder.AddQuorumConfiguration(prefix, JsonSettings.AsSectionsAndText, optional, patience);

    /// <inheritdoc cref="AddQuorumConfiguration(IHostApplicationBuilder, string, bool, TimeSpan)"
    /// path="/*[not(self::param)]"/>
    /// <param name="builder">The host's builder.</param>
    /// <param name="prefix">With <c>settings/</c>, the key <c>settings/Shop/Title</c> is the setting <c>Shop:Title</c>.</param>
    /// <param name="json">How JSON values are read. The overload without it uses <see cref="JsonSettings.AsSectionsAndText"/>.</param>
    /// <param name="optional">Whether the application starts even if it cannot read the settings. They then appear later.</param>
    /// <param name="patience">How long the start waits for an unavailable cluster. By default, it waits for one request timeout.</param>
    public static IHostApplicationBuilder AddQuorumConfiguration(
        this IHostApplicationBuilder builder, string prefix, JsonSettings json, bool optional = false, TimeSpan patience = default)
    {
        ArgumentNullException.ThrowIfNull(builder);
        ArgumentException.ThrowIfNullOrEmpty(prefix);
        var provider = new QuorumConfigurationProvider(AsFolder(prefix), json, optional, patience);
        var hasNode = builder.Services.Any(service => service.ServiceType.IsAssignableTo(typeof(IQuorumNode)));
        var registration = hasNode ? null : ClientRegistration.Find(builder.Services);
        var replacement = TestClusterOverride.FindClientOptions(builder.Configuration);
        if (registration is not null) provider.ClientOptions = replacement ?? registration.Options;

        // Adding the provider makes its first read. If that read fails, find the connection string that the built host would have, because
        // a test host adds its sources only during Build. The fallback returns null if that connection string is the same.
        provider.Fallback = () =>
            registration?.ReadFrom is { } read && ConfigurationPreviewBuilder.Read(builder, read) is { } late
                && ClientRegistration.Differ(registration.Options, late)
                ? late
                : null;
        builder.Configuration.Add(provider);
        provider.Fallback = null;

        // A source that is added later can override the connection string. Switch clusters immediately in that case, so that the
        // application's startup code does not keep reading the first cluster's settings.
        var sources = builder.Configuration.Sources.Count;
        var activeOptions = registration?.Options;
        var reloadSubscription = ChangeToken.OnChange(builder.Configuration.GetReloadToken, () =>
        {
            if (Interlocked.Exchange(ref sources, builder.Configuration.Sources.Count) != sources) ReconnectIfChanged();
        });
        HostedQuorum.AddTo(builder.Services);
        builder.Services.TryAddSingleton<RejectedSettings>();

        // The host creates hosted services in registration order. Insert this one first, so that the others already see the settings that
        // it loads from an embedded node.
        builder.Services.Insert(0, ServiceDescriptor.Singleton<IHostedService>(services =>
        {
            reloadSubscription.Dispose();
            ReconnectIfChanged();
            registration?.AttachLogger(services);
            return new SettingsService(provider, services);
        }));
        return builder;

        void ReconnectIfChanged()
        {
            if (registration?.Options.ReadAgain?.Invoke() is not { } latestOptions
                || !ClientRegistration.Differ(activeOptions!, latestOptions)) return;
            activeOptions = latestOptions;
            provider.SwitchTo(latestOptions with { ReadAgain = registration.Options.ReadAgain });
        }
    }

    /// <summary>Adds the keys under a prefix to a configuration without a host.</summary>
    /// <param name="builder">The configuration's builder.</param>
    /// <param name="store">The store of a client or of a running node.</param>
    /// <param name="prefix">With <c>settings/</c>, the key <c>settings/Shop/Title</c> is the setting <c>Shop:Title</c>.</param>
    /// <param name="optional">Whether the configuration is built even if the settings cannot be read. They then appear later.</param>
    /// <param name="patience">How long to wait for an unavailable cluster. The default is one request timeout.</param>
    /// <returns>The same builder.</returns>
    public static IConfigurationBuilder AddQuorum(
        this IConfigurationBuilder builder, QuorumStore store, string prefix, bool optional = false, TimeSpan patience = default) =>
        builder.AddQuorum(store, prefix, JsonSettings.AsSectionsAndText, optional, patience);

    /// <inheritdoc cref="AddQuorum(IConfigurationBuilder, QuorumStore, string, bool, TimeSpan)"
    /// path="/*[not(self::param)]"/>
    /// <param name="builder">The configuration's builder.</param>
    /// <param name="store">The store of a client or of a running node.</param>
    /// <param name="prefix">With <c>settings/</c>, the key <c>settings/Shop/Title</c> is the setting <c>Shop:Title</c>.</param>
    /// <param name="json">How JSON values are read. The overload without it uses <see cref="JsonSettings.AsSectionsAndText"/>.</param>
    /// <param name="optional">Whether the configuration is built even if the settings cannot be read. They then appear later.</param>
    /// <param name="patience">How long to wait for an unavailable cluster. The default is one request timeout.</param>
    public static IConfigurationBuilder AddQuorum(
        this IConfigurationBuilder builder, QuorumStore store, string prefix, JsonSettings json, bool optional = false,
        TimeSpan patience = default)
    {
        ArgumentNullException.ThrowIfNull(builder);
        ArgumentNullException.ThrowIfNull(store);
        ArgumentException.ThrowIfNullOrEmpty(prefix);
        return builder.Add(new QuorumConfigurationProvider(AsFolder(prefix), json, optional, patience) { Store = store });
    }

    /// <summary>Keeps the last valid options of this type while their settings cannot be bound, or fail their validation.</summary>
    /// <remarks>
    /// The log then has an error, and the health check <c>AddActorQuorum</c> is degraded. A host that starts with invalid settings has no
    /// valid options to keep, so its start fails.
    /// </remarks>
    /// <typeparam name="TOptions">The type of the options.</typeparam>
    /// <param name="builder">The builder from <c>AddOptions</c>.</param>
    /// <returns>The same builder.</returns>
    public static OptionsBuilder<TOptions> KeepLastValid<
        [DynamicallyAccessedMembers(
            DynamicallyAccessedMemberTypes.PublicParameterlessConstructor | DynamicallyAccessedMemberTypes.PublicProperties)] TOptions>(
        this OptionsBuilder<TOptions> builder)
        where TOptions : class
    {
        ArgumentNullException.ThrowIfNull(builder);
        builder.Services.TryAddSingleton<RejectedSettings>();
        builder.Services.TryAddSingleton<IOptionsFactory<TOptions>, LastValidOptionsFactory<TOptions>>();
        return builder.ValidateOnStart();
    }

    /// <summary>
    /// Keeps the last valid options while their settings are invalid, including a stored value of the wrong shape, such as text in place of
    /// a list, which the binder would silently skip. Call this method directly after the binding, because it checks the binding's result.
    /// </summary>
    /// <typeparam name="TOptions">The type of the options.</typeparam>
    /// <param name="builder">The builder from <c>AddOptions</c>.</param>
    /// <param name="section">The section that the options are bound to, such as <c>App:Shop</c>. It is empty for the root.</param>
    /// <returns>The same builder.</returns>
    public static OptionsBuilder<TOptions> KeepLastValid<
        [DynamicallyAccessedMembers(
            DynamicallyAccessedMemberTypes.PublicParameterlessConstructor | DynamicallyAccessedMemberTypes.PublicProperties)] TOptions>(
        this OptionsBuilder<TOptions> builder, string section)
        where TOptions : class
    {
        ArgumentNullException.ThrowIfNull(section);
        return builder.KeepLastValid().Configure<IConfiguration>((options, configuration) =>
        {
            foreach (var provider in (configuration as IConfigurationRoot)?.Providers.OfType<QuorumConfigurationProvider>() ?? [])
                provider.ValidateBinding(section.Replace('/', ':'), options, Activator.CreateInstance<TOptions>(), configuration);
        });
    }

    /// <summary>Appends a separator if there is none, so that the prefix <c>settings</c> does not match <c>settings2/</c>.</summary>
    private static string AsFolder(string prefix) => prefix[^1] is '/' or ':' ? prefix : $"{prefix}/";

    /// <summary>
    /// Supplies a provider with the services that exist only in a built host (the logger, the health reporting and an embedded node), and
    /// stops the provider when the host is disposed.
    /// </summary>
    private sealed class SettingsService : IHostedService, IDisposable
    {
        private readonly QuorumConfigurationProvider _provider;

        public SettingsService(QuorumConfigurationProvider provider, IServiceProvider services)
        {
            _provider = provider;
            provider.StartLogging(services.GetRequiredService<ILogger<QuorumConfigurationProvider>>());
            services.GetRequiredService<RejectedSettings>().AddProblemSource(() => provider.Problem);
            if (provider.ClientOptions is null)
                provider.Store = services.GetRequiredService<HostedQuorum>().GetStore(nameof(AddQuorumConfiguration));
            provider.Start();
        }

        public Task StartAsync(CancellationToken cancellationToken) => Task.CompletedTask;

        public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;

        public void Dispose() => _provider.Stop();
    }
}
