using Microsoft.AspNetCore.DataProtection;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Options;

namespace ActorQuorum.AspNetCore.DataProtection;

/// <summary>
/// Data protection names an application after its folder, which can differ between replicas. The name of the host replaces that default.
/// </summary>
/// <remarks>
/// A program can also choose its folder's name itself, to keep its earlier cookies. Version 0.10 replaced that too. So the ring of such a
/// program stays under the host's name, and payloads with that name stay readable.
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

    public static string OfRing(IServiceProvider services) => GetHostNameForFolder(GetName(services), services) ?? GetName(services) ?? "";

    private static string? GetName(IServiceProvider services) =>
        services.GetRequiredService<IOptions<DataProtectionOptions>>().Value.ApplicationDiscriminator;

    /// <summary>Returns null unless the name is that of the program's folder.</summary>
    private static string? GetHostNameForFolder(string? name, IServiceProvider services) =>
        name == services.GetApplicationUniqueIdentifier() ? services.GetService<IHostEnvironment>()?.ApplicationName : null;

    private static void ReplaceDefault(DataProtectionOptions options, IServiceProvider services)
    {
        if (GetHostNameForFolder(options.ApplicationDiscriminator, services) is { } name && !IsChosen(services))
            options.ApplicationDiscriminator = name;
    }

    /// <summary>Whether the program sets a name. The default comes from a class of data protection itself.</summary>
    private static bool IsChosen(IServiceProvider services)
    {
        var options = new DataProtectionOptions();
        foreach (var setup in services.GetServices<IConfigureOptions<DataProtectionOptions>>())
            if (setup.GetType().Assembly != typeof(DataProtectionOptions).Assembly)
                setup.Configure(options);
        return options.ApplicationDiscriminator is not null;
    }

    private static IDataProtectionProvider AddFormerName(IServiceProvider services, Func<IServiceProvider, object> create)
    {
        var current = (IDataProtectionProvider)create(services);
        var name = GetName(services);
        return GetHostNameForFolder(name, services) is { } former && former != name
            && current is IPersistedDataProtector own && create(new Renamed(services, former)) is IPersistedDataProtector earlier
                ? new FallbackProtector(own, earlier)
                : current;
    }

    private sealed class Renamed(IServiceProvider services, string name) : IServiceProvider
    {
        public object? GetService(Type serviceType) => serviceType == typeof(IOptions<DataProtectionOptions>)
            ? Options.Create(new DataProtectionOptions { ApplicationDiscriminator = name })
            : services.GetService(serviceType);
    }
}
