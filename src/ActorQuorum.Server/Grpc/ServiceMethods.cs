using ActorQuorum.Server.Metrics;
using Grpc.AspNetCore.Server.Model;
using Grpc.Core;
using Microsoft.AspNetCore.Routing;

namespace ActorQuorum.Server.Grpc;

/// <summary>
/// Registers a service's methods with gRPC. The interceptor is called directly, because gRPC's interceptor pipeline adds two async
/// methods to every call.
/// </summary>
internal sealed class ServiceMethods<TService>(TService service, Action<ServiceBinderBase, TService> bind, CallInterceptor interceptor)
    : IServiceMethodProvider<TService>
    where TService : class
{
    public void OnServiceMethodDiscovery(ServiceMethodProviderContext<TService> context) => bind(new Binder(context, interceptor), service);

    private sealed class Binder(ServiceMethodProviderContext<TService> context, CallInterceptor interceptor) : ServiceBinderBase
    {
        public override void AddMethod<TRequest, TResponse>(
            Method<TRequest, TResponse> method, UnaryServerMethod<TRequest, TResponse>? handler) =>
            context.AddUnaryMethod(
                Measure(method, out var metadata), metadata, (_, request, call) => interceptor.UnaryServerHandler(request, call, handler!));

        public override void AddMethod<TRequest, TResponse>(
            Method<TRequest, TResponse> method, ServerStreamingServerMethod<TRequest, TResponse>? handler) =>
            context.AddServerStreamingMethod(
                Measure(method, out var metadata), metadata,
                (_, request, answers, call) => interceptor.ServerStreamingServerHandler(request, answers, call, handler!));

        public override void AddMethod<TRequest, TResponse>(
            Method<TRequest, TResponse> method, DuplexStreamingServerMethod<TRequest, TResponse>? handler) =>
            context.AddDuplexStreamingMethod(
                Measure(method, out var metadata), metadata,
                (_, requests, answers, call) => interceptor.DuplexStreamingServerHandler(requests, answers, call, handler!));

        private static Method<TRequest, TResponse> Measure<TRequest, TResponse>(Method<TRequest, TResponse> method, out object[] metadata)
        {
            var tally = new MethodTally(method);
            metadata = [new HttpMethodMetadata(["POST"]), tally];
            return MeasuredMethod.Create(method, tally);
        }
    }
}
