using System.Globalization;
using System.Text.RegularExpressions;
using Akka.Actor;
using Akka.Configuration;
using Akka.Serialization;

namespace ActorQuorum.AkkaHosting.Persistence.Copying;

/// <summary>
/// Creates a second actor system with the plugins of the caller's, in which every serializer id gives a <see cref="StoredPayload"/>. So
/// a copy needs none of the events' classes, and the caller's own actors are not affected.
/// </summary>
internal static partial class ByteSystem
{
    /// <summary>The second system must not open a port, join a cluster, end the process, or pass over an unreadable snapshot.</summary>
    private static readonly Config s_settings = ConfigurationFactory.ParseString("""
        akka {
          extensions = []
          log-config-on-start = off
          log-serializer-override-on-start = off
          actor { provider = local, serialize-messages = off, serialize-creators = off }
          coordinated-shutdown { exit-clr = off, run-by-clr-shutdown-hook = off }
          persistence.journal.auto-start-journals = []
          persistence.snapshot-store.auto-start-snapshot-stores = []
          persistence.snapshot-store.local.max-load-attempts = 1
        }
        """);

    /// <param name="original">The caller's system.</param>
    /// <param name="journals">The ids of the journals.</param>
    /// <param name="moreIds">The ids of serializers that it does not have.</param>
    /// <param name="usesQuorum">Whether a plugin needs the original's quorum.</param>
    public static ExtendedActorSystem Start(ExtendedActorSystem original, string[] journals, IEnumerable<int> moreIds, bool usesQuorum)
    {
        var own = original.Settings.Setup.Get<SerializationSetup>().GetOrElse(SerializationSetup.Create(static _ => []));
        var bound = own.CreateSerializers(original).Select(details => details.Serializer.Identifier);
        HashSet<int> ids = [.. ListConfiguredIds(original), .. bound, .. moreIds];

        // Those from HOCON keep their types, because a plugin can wrap events with a serializer that it finds by type.
        var serializers = SerializationSetup.Create(system => [.. CreateSerializers(system, ids)]);

        // Akka's filter would drop events of a writer that has returned after another one.
        var unfiltered = ConfigurationFactory.ParseString(string.Join('\n', journals.Select(id => $"{id}.replay-filter.mode = off")));
        var bootstrap = BootstrapSetup.Create().WithConfig(s_settings.WithFallback(unfiltered).WithFallback(original.Settings.Config));
        var setup = original.Settings.Setup.And(bootstrap).And(serializers);
        if (usesQuorum) setup = setup.And(new QuorumSetup(QuorumSetup.GetStore(original)));
        return (ExtendedActorSystem)ActorSystem.Create(original.Name, setup);
    }

    /// <summary>Returns the serializer id that an error has missed, or null. Akka has no other way to tell it.</summary>
    public static int? FindUnknownId(Exception error) =>
        UnknownSerializer().Match(error.ToString()) is { Success: true } match
            ? int.Parse(match.Groups[1].ValueSpan, CultureInfo.InvariantCulture)
            : null;

    [GeneratedRegex(@"Cannot find serializer with id \[(-?[0-9]{1,10})\]")]
    private static partial Regex UnknownSerializer();

    private static IEnumerable<int> ListConfiguredIds(ExtendedActorSystem system)
    {
        var settings = system.Settings.Config.GetConfig("akka.actor.serialization-settings");
        foreach (var (name, className) in system.Settings.Config.GetConfig("akka.actor.serializers").AsEnumerable())
        {
            if (Type.GetType(className.GetString()) is not { } type) continue;
            object[] arguments = settings.GetConfig(name) is { IsEmpty: false } own ? [system, own] : [system];
            yield return ((Serializer)Activator.CreateInstance(type, arguments)!).Identifier;
        }
    }

    private static IEnumerable<SerializerDetails> CreateSerializers(ExtendedActorSystem system, IEnumerable<int> ids)
    {
        var type = typeof(object);
        foreach (var id in ids)
        {
            type = typeof(StoredPayload.Of<>).MakeGenericType(type);
            yield return SerializerDetails.Create($"stored-{id}", new StoredPayload.PassingSerializer(system, id, type), [type]);
        }
    }
}
