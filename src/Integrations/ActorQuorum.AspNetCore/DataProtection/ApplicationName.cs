using Microsoft.AspNetCore.DataProtection;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Options;

namespace ActorQuorum.AspNetCore.DataProtection;

/// <summary>
/// Gives all replicas the same Data Protection application name, for <c>PersistKeysToQuorum</c>. ASP.NET Core's default is the path of the
/// application's folder, which can differ between replicas, so it is replaced with <see cref="IHostEnvironment.ApplicationName"/>.
/// </summary>
/// <remarks>
/// An application can also set its name to the folder path explicitly, to keep its existing cookies valid. This class leaves such a name in
/// place. Stored key rings and payloads of such an application can use the host's name instead, so its key ring stays under the host's
/// name, and a <see cref="FallbackProtector"/> can unprotect those payloads.
/// </remarks>
internal static class ApplicationName
{
    public static void AddTo(IServiceCollection services)
    {
        services.AddOptions<DataProtectionOptions>().PostConfigure<IServiceProvider>(ReplaceDefault);
        var provider = services.LastOrDefault(service => service.ServiceType == typeof(IDataProtectionProvider));
        if (provider?.ImplementationFactory is not { } create) return;
        services.Replace(ServiceDescriptor.Singleton(host => AddFormerName(host, create)));
    }

    /// <summary>
    /// Returns the name under which the key ring is stored: the application name, or the host's name in place of a folder path.
    /// </summary>
    public static string GetKeyRingName(IServiceProvider services) =>
        GetHostNameForFolder(GetName(services), services) ?? GetName(services) ?? "";

    private static string? GetName(IServiceProvider services) =>
        services.GetRequiredService<IOptions<DataProtectionOptions>>().Value.ApplicationDiscriminator;

    /// <summary>
    /// Returns the host's application name if <paramref name="name"/> is the default (the folder path), and null otherwise.
    /// </summary>
    private static string? GetHostNameForFolder(string? name, IServiceProvider services) =>
        name == services.GetApplicationUniqueIdentifier() ? services.GetService<IHostEnvironment>()?.ApplicationName : null;

    private static void ReplaceDefault(DataProtectionOptions options, IServiceProvider services)
    {
        if (GetHostNameForFolder(options.ApplicationDiscriminator, services) is { } name && !IsSetExplicitly(services))
            options.ApplicationDiscriminator = name;
    }

    /// <summary>
    /// Whether the application sets a name explicitly. It runs all option setups except Data Protection's own, which sets the default.
    /// </summary>
    private static bool IsSetExplicitly(IServiceProvider services)
    {
        var options = new DataProtectionOptions();
        foreach (var setup in services.GetServices<IConfigureOptions<DataProtectionOptions>>())
            if (setup.GetType().Assembly != typeof(DataProtectionOptions).Assembly)
                setup.Configure(options);
        return options.ApplicationDiscriminator is not null;
    }

    /// <summary>
    /// Creates the provider. If the application has set the folder path as its name, the provider also gets a fallback that unprotects with
    /// the host's name.
    /// </summary>
    private static IDataProtectionProvider AddFormerName(IServiceProvider services, Func<IServiceProvider, object> create)
    {
        var current = (IDataProtectionProvider)create(services);
        var name = GetName(services);
        return GetHostNameForFolder(name, services) is { } former && former != name
            && current is IPersistedDataProtector own
            && create(new NameOverrideProvider(services, former)) is IPersistedDataProtector earlier
                ? new FallbackProtector(own, earlier)
                : current;
    }

    private sealed class NameOverrideProvider(IServiceProvider services, string name) : IServiceProvider
    {
        public object? GetService(Type serviceType) => serviceType == typeof(IOptions<DataProtectionOptions>)
            ? Options.Create(new DataProtectionOptions { ApplicationDiscriminator = name })
            : services.GetService(serviceType);
    }
}
