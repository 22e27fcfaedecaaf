using ActorQuorum.Etcd;
using Grpc.Core;

namespace ActorQuorum.Server.Etcd;

/// <summary>
/// Binds <see cref="LeaseService"/> to gRPC as the generated code does, except that the two methods which return lists send them as the
/// store has encoded them. Decoding and re-encoding a long list would cost more than reading it.
/// </summary>
internal sealed class LeaseBinding(ServiceBinderBase binder, LeaseService service) : ServiceBinderBase
{
    public static void BindService(ServiceBinderBase binder, LeaseService service) =>
        Wire.Lease.BindService(new LeaseBinding(binder, service), service);

    public override void AddMethod<TRequest, TResponse>(Method<TRequest, TResponse> method, UnaryServerMethod<TRequest, TResponse>? handler)
    {
        if (method is Method<LeaseTimeToLiveRequest, LeaseTimeToLiveResponse> timeToLive) AddEncoded(timeToLive, service.TimeToLiveAsync);
        else if (method is Method<LeaseLeasesRequest, LeaseLeasesResponse> leases) AddEncoded(leases, service.ListAsync);
        else binder.AddMethod(method, handler);
    }

    public override void AddMethod<TRequest, TResponse>(
        Method<TRequest, TResponse> method, DuplexStreamingServerMethod<TRequest, TResponse>? handler) => binder.AddMethod(method, handler);

    private void AddEncoded<TRequest, TResponse>(Method<TRequest, TResponse> method, UnaryServerMethod<TRequest, StoreResponse> handler)
        where TRequest : class =>
        binder.AddMethod(new(method.Type, method.ServiceName, method.Name, method.RequestMarshaller, StoreResponse.Marshaller), handler);
}
