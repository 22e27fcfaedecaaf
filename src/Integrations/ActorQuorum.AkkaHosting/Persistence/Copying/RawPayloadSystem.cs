using System.Globalization;
using System.Text.RegularExpressions;
using Akka.Actor;
using Akka.Configuration;
using Akka.Persistence;
using Akka.Serialization;

namespace ActorQuorum.AkkaHosting.Persistence.Copying;

/// <summary>
/// Creates the auxiliary actor system in which <see cref="JournalCopy"/> copies raw bytes. The system has the caller's persistence plugins,
/// but every serializer is replaced with a pass-through that yields a <see cref="StoredPayload"/>. A copy therefore needs none of the event
/// classes, and does not affect the caller's own actors.
/// </summary>
internal static partial class RawPayloadSystem
{
    /// <summary>The auxiliary system must not open a port, join a cluster, exit the process, or skip an unreadable snapshot.</summary>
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
    /// <param name="sides">The source and the target.</param>
    /// <param name="extraSerializerIds">Serializer IDs that occur in the source but are not configured in the caller's system.</param>
    public static ExtendedActorSystem Start(ExtendedActorSystem original, CopySettings[] sides, IEnumerable<int> extraSerializerIds)
    {
        var own = original.Settings.Setup.Get<SerializationSetup>().GetOrElse(SerializationSetup.Create(static _ => []));
        List<SerializerDetails> known = [.. ListConfigured(original), .. own.CreateSerializers(original)];
        HashSet<int> ids = [.. known.Select(details => details.Serializer.Identifier), .. extraSerializerIds];

        // For an event stored without a serializer ID, Akka selects the serializer by type, so pass-through serializers must also take over
        // the real serializers' names and type bindings. Leave out a persistence plugin's own serializer (one from its assembly, with no
        // explicit types), which the plugin needs for its wrapper around each event.
        var pluginAssemblies = sides.SelectMany(side => side.ListClasses()).Append(typeof(Persistent)).Select(type => type.Assembly)
            .ToHashSet();
        var replaced = known.GroupBy(details => details.Alias).Select(sameName => sameName.Last())
            .Where(details => !details.UseFor.IsEmpty || !pluginAssemblies.Contains(details.Serializer.GetType().Assembly)).ToList();
        var serializers = SerializationSetup.Create(system => [.. CreateSerializers(system, ids, replaced)]);

        var overrides = ConfigurationFactory.ParseString(string.Join('\n', sides.SelectMany(side => side.ListOverrides())));
        var bootstrap = BootstrapSetup.Create().WithConfig(s_settings.WithFallback(overrides).WithFallback(original.Settings.Config));
        var setup = original.Settings.Setup.And(bootstrap).And(serializers);
        if (sides.Any(side => side.UsesQuorum)) setup = setup.And(new QuorumSetup(QuorumSetup.GetStore(original)));
        return (ExtendedActorSystem)ActorSystem.Create(original.Name, setup);
    }

    /// <summary>
    /// Extracts the ID from Akka's error about an unknown serializer, or returns null for any other error. Akka reports the ID only in the
    /// message.
    /// </summary>
    public static int? FindUnknownId(Exception error) =>
        UnknownSerializer().Match(error.ToString()) is { Success: true } match
            ? int.Parse(match.Groups[1].ValueSpan, CultureInfo.InvariantCulture)
            : null;

    /// <summary>Whether an error was caused by passing a <see cref="StoredPayload"/> where the deserialized object is required.</summary>
    public static bool NeedsObject(Exception error) =>
        error.InnerException is ArgumentException cause && cause.Message.Contains(nameof(StoredPayload));

    [GeneratedRegex(@"Cannot find serializer with id \[(-?[0-9]{1,10})\]")]
    private static partial Regex UnknownSerializer();

    private static IEnumerable<SerializerDetails> ListConfigured(ExtendedActorSystem system)
    {
        var settings = system.Settings.Config.GetConfig("akka.actor.serialization-settings");
        foreach (var (name, className) in system.Settings.Config.GetConfig("akka.actor.serializers").AsEnumerable())
        {
            if (Type.GetType(className.GetString()) is not { } type) continue;
            object[] arguments = settings.GetConfig(name) is { IsEmpty: false } own ? [system, own] : [system];
            yield return SerializerDetails.Create(name, (Serializer)Activator.CreateInstance(type, arguments)!, []);
        }
    }

    private static IEnumerable<SerializerDetails> CreateSerializers(
        ExtendedActorSystem system, IEnumerable<int> ids, List<SerializerDetails> replaced)
    {
        var type = typeof(object);
        foreach (var id in ids)
        {
            // Akka selects a serializer by type, so nest the generic type once more to get a distinct type for each ID.
            type = typeof(StoredPayload.Of<>).MakeGenericType(type);
            yield return SerializerDetails.Create($"stored-{id}", new StoredPayload.PassThroughSerializer(system, id, type), [type]);
            foreach (var real in replaced.Where(details => details.Serializer.Identifier == id))
            {
                var passing = new StoredPayload.PassThroughSerializer(system, id, type, real.Serializer);
                yield return SerializerDetails.Create(real.Alias, passing, real.UseFor);
            }
        }
    }
}
