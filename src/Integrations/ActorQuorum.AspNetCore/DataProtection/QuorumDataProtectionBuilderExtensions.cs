using ActorQuorum.AspNetCore.DataProtection;
using ActorQuorum.GenericHost;
using Microsoft.AspNetCore.DataProtection;
using Microsoft.AspNetCore.DataProtection.KeyManagement;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Logging;

namespace Microsoft.Extensions.DependencyInjection;

/// <summary>Shares the keys of ASP.NET Core's data protection between replicas.</summary>
public static class QuorumDataProtectionBuilderExtensions
{
    /// <summary>Stores the key ring in the cluster, so that a cookie issued by one replica is valid on all replicas.</summary>
    /// <remarks>
    /// Unless you call <c>SetApplicationName</c>, the application name is the name of the assembly, instead of ASP.NET Core's default,
    /// which is the folder. Anyone who can read the keys can forge cookies, so restrict access to their prefix, or add
    /// <c>ProtectKeysWithCertificate</c>.
    /// </remarks>
    /// <param name="builder">The builder from <c>AddDataProtection</c>.</param>
    /// <param name="prefix">The prefix of the keys. The default is <c>data-protection/APPLICATION/</c>.</param>
    /// <returns>The same builder.</returns>
    public static IDataProtectionBuilder PersistKeysToQuorum(this IDataProtectionBuilder builder, string? prefix = null)
    {
        ArgumentNullException.ThrowIfNull(builder);
        if (prefix is not null) ArgumentException.ThrowIfNullOrEmpty(prefix);
        var services = builder.Services;
        HostedQuorum.AddTo(services);
        ApplicationName.AddTo(services);
        services.AddSingleton(provider => new QuorumXmlRepository(
            provider.GetRequiredService<HostedQuorum>().GetStore(nameof(PersistKeysToQuorum)),
            prefix ?? $"data-protection/{Uri.EscapeDataString(ApplicationName.GetKeyRingName(provider))}/"));
        services.AddOptions<KeyManagementOptions>().Configure<QuorumXmlRepository>((options, keys) => options.XmlRepository = keys);

        // Decorate only the default key manager. An application's own manager is left in place, with its own caching.
        if (services.LastOrDefault(service => service.ServiceType == typeof(IKeyManager))?.ImplementationType == typeof(XmlKeyManager))
        {
            services.TryAddSingleton<XmlKeyManager>();
            services.Replace(ServiceDescriptor.Singleton<IKeyManager>(
                provider => new FollowingKeyManager(
                    provider.GetRequiredService<XmlKeyManager>(), provider.GetRequiredService<ILogger<FollowingKeyManager>>())));
        }

        services.AddHostedService<KeyRingFollower>();
        return builder;
    }
}
