using ActorQuorum.TestKit.Processes;
using Akka.Actor;
using Akka.Serialization;

namespace ActorQuorum.TestKit.Actors;

/// <summary>A message in transit between two systems. <c>Selection</c> is set only for messages sent to an actor selection.</summary>
internal sealed record SerializedMessage(byte[] Bytes, int SerializerId, string Manifest, ActorSelectionMessage? Selection)
{
    private static ExtendedActorSystem System => (ExtendedActorSystem)SimulatedProcess.Current.System;

    /// <summary>Serializes a message with the serializers of the currently running system.</summary>
    public static SerializedMessage Serialize(object message)
    {
        var selection = message as ActorSelectionMessage;
        var content = selection?.Message ?? message;
        var serializer = System.Serialization.FindSerializerFor(content);

        // Call the serializer directly, because Akka's transport information would replace the system name in actor paths.
        return new(serializer.ToBinary(content), serializer.Identifier, Serialization.ManifestFor(serializer, content), selection);
    }

    public object Deserialize()
    {
        var content = System.Serialization.Deserialize(Bytes, SerializerId, Manifest);
        return Selection is null ? content : new ActorSelectionMessage(content, Selection.Elements, Selection.WildCardFanOut);
    }
}
