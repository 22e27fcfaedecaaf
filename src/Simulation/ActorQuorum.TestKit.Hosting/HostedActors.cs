using ActorQuorum.TestKit.Cluster.UserCode;
using ActorQuorum.TestKit.Runtime;
using Akka.Actor;
using Akka.Configuration;
using Akka.Hosting;
using Microsoft.Extensions.DependencyInjection;

namespace ActorQuorum.TestKit.Hosting;

/// <summary>
/// Makes the actor system that an application registers with Akka.Hosting's <c>AddAkka</c> run on the simulator's deterministic threads and
/// virtual clock. <see cref="SimulatedHost"/> calls it to wrap the registrations, so that its overrides apply after the application's own
/// configuration.
/// </summary>
internal static class HostedActors
{
    public static void Simulate(IServiceCollection services, UserActors actors)
    {
        if (!Wrap<AkkaConfigurationBuilder>(services, create => Override(create()))) return;
        Wrap<ActorSystem>(services, actors.Adopt);
    }

    private static AkkaConfigurationBuilder Override(AkkaConfigurationBuilder akka)
    {
        var config = akka.Configuration.GetOrElse(Config.Empty);
        var provider = akka.ActorRefProvider.HasValue ? $"{akka.ActorRefProvider.Value}" : config.GetString("akka.actor.provider", null);
        return UserActors.FindUnsupportedReason(provider) is { } rejection
            ? throw new NotSupportedException(rejection)
            : akka.AddHocon(UserActors.CreateOverrides(config), HoconAddMode.Prepend);
    }

    /// <summary>Decorates the factory of the last registration of a service. Returns false if the service is not registered.</summary>
    private static bool Wrap<T>(IServiceCollection services, Func<Func<T>, T> wrap)
        where T : class
    {
        if (services.LastOrDefault(service => service.ServiceType == typeof(T) && !service.IsKeyedService) is not { } added) return false;
        var create = added.ImplementationFactory
            ?? throw PrivateMembers.CreateMissingMemberError(typeof(AkkaConfigurationBuilder), $"a factory for {typeof(T).Name}");
        services[services.IndexOf(added)] = ServiceDescriptor.Singleton(provider => wrap(() => (T)create(provider)));
        return true;
    }
}
